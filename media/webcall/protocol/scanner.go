package protocol

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// declaration matches an XML declaration of version 1.0 in UTF-8 (XML 1.0 §2.8).
var declaration = func() *regexp.Regexp {
	const space = `[ \t\r\n]`
	pseudoAttribute := func(name, value string) string {
		return `(?:` + space + `+` + name + space + `*=` + space + `*(?:"` + value + `"|'` + value + `'))`
	}
	return regexp.MustCompile(`^<\?xml` + pseudoAttribute("version", `1\.0`) + pseudoAttribute("encoding", `(?i:utf-8)`) +
		`?` + pseudoAttribute("standalone", `(?:yes|no)`) + `?` + space + `*\?>`)
}()

var errInstruction = errors.New("no processing instruction is allowed but a leading declaration of XML 1.0 in UTF-8")

// A scanner yields start tags, end tags and character data. The scanner adds the
// rules of well-formedness that encoding/xml leaves out, but for the nesting of tags.
type scanner struct {
	input   []byte
	decoder *xml.Decoder
	raw     []byte // the input of the latest token
}

func newScanner(b []byte) *scanner {
	b = bytes.TrimPrefix(b, []byte("\uFEFF"))
	if bytes.HasPrefix(b, []byte("<?")) {
		b = b[len(declaration.Find(b)):]
	}
	return &scanner{input: b, decoder: xml.NewDecoder(bytes.NewReader(b))}
}

// next returns the next token, or io.EOF.
func (s *scanner) next() (xml.Token, error) {
	for {
		start := s.decoder.InputOffset()
		token, err := s.decoder.RawToken()
		if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
			return nil, fmt.Errorf("malformed XML in line %d: %s", syntax.Line, syntax.Msg)
		}
		if err != nil && bytes.HasPrefix(s.input[start:], []byte("<?")) {
			return nil, errInstruction // the decoder refuses a declared version or encoding
		}
		if err != nil {
			return nil, err
		}
		s.raw = s.input[start:s.decoder.InputOffset()]
		switch t := token.(type) {
		case xml.StartElement:
			return s.startTag(t)
		case xml.CharData:
			if bytes.HasPrefix(s.raw, []byte("<![CDATA[")) {
				return t, nil
			}
			return t, checkReferences(s.raw)
		case xml.EndElement:
			return t, nil
		case xml.ProcInst:
			return nil, errInstruction
		case xml.Directive:
			return nil, errors.New("a DTD is not allowed")
		case xml.Comment:
			if !utf8.Valid(t) || bytes.ContainsFunc(t, func(r rune) bool { return !isChar(r) }) {
				return nil, errors.New("a comment holds a character that XML cannot carry")
			}
		}
	}
}

var spacesForWhiteSpace = strings.NewReplacer("\r\n", " ", "\r", " ", "\n", " ", "\t", " ")

func (s *scanner) startTag(t xml.StartElement) (xml.Token, error) {
	var quote byte
	for i, c := range s.raw {
		switch {
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == quote:
			quote = 0
			if after := s.raw[i+1]; after != '/' && after != '>' && !isSpace(rune(after)) {
				return nil, errors.New("attributes are not separated by white space")
			}
		}
	}
	if err := checkReferences(s.raw); err != nil {
		return nil, err
	}
	if !bytes.ContainsAny(s.raw, "\t\r\n") {
		return t, nil
	}
	// Literal white space in an attribute is a space; a reference is not (XML 1.0 §3.3.3).
	return xml.NewDecoder(strings.NewReader(spacesForWhiteSpace.Replace(string(s.raw)))).RawToken()
}

// checkReferences refuses references to surrogates, which the decoder reads as U+FFFD.
func checkReferences(raw []byte) error {
	for {
		_, after, found := bytes.Cut(raw, []byte("&#"))
		if !found {
			return nil
		}
		var number []byte
		number, raw, _ = bytes.Cut(after, []byte(";"))
		base := 10
		if hex, ok := bytes.CutPrefix(number, []byte("x")); ok {
			number, base = hex, 16
		}
		if n, err := strconv.ParseInt(string(number), base, 32); err != nil || !isChar(rune(n)) {
			return errors.New("a character reference names no character of XML")
		}
	}
}

// qualified returns a name as written, with the prefix if any. No name of the
// schema has a prefix.
func qualified(n xml.Name) string {
	if n.Space == "" {
		return n.Local
	}
	return n.Space + ":" + n.Local
}
