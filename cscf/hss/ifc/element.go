package ifc

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Error is the reason why a document is refused.
type Error struct {
	Line int // from 1; 0: no single line
	Text string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Text
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Text)
}

// element is a node of an XML tree.
type element struct {
	space, name string // a space of "" is that of the Cx schema
	attrs       []xml.Attr
	text        string // before the first child
	tail        string // after the end tag
	children    []*element
	line        int
	encoded     string // if set, stands for all the above
}

func node(name string, children ...*element) *element {
	return &element{name: name, children: children}
}

func leaf(name string, value any) *element { return &element{name: name, text: fmt.Sprint(value)} }

func (e *element) add(children ...*element) { e.children = append(e.children, children...) }

func (e *element) is(name string) bool { return e.space == "" && e.name == name }

func (e *element) errorf(format string, args ...any) error {
	return &Error{e.line, fmt.Sprintf(format, args...)}
}

// all returns the children of a name. Like child, except and value, it accepts a nil element.
func (e *element) all(name string) []*element {
	return e.filter(func(c *element) bool { return c.is(name) })
}

func (e *element) except(names ...string) []*element {
	return e.filter(func(c *element) bool { return !slices.ContainsFunc(names, c.is) })
}

func (e *element) filter(keep func(*element) bool) (kept []*element) {
	if e == nil {
		return nil
	}
	for _, c := range e.children {
		if keep(c) {
			kept = append(kept, c)
		}
	}
	return kept
}

func (e *element) child(name string) *element {
	if all := e.all(name); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (e *element) value() string {
	if e == nil {
		return ""
	}
	return e.text
}

// UTF8 converts a text file from UTF-16 or Windows-1252, and removes a byte order mark.
func UTF8(data []byte) []byte {
	var fallback transform.Transformer = transform.Nop
	if !utf8.Valid(data) {
		fallback = charmap.Windows1252.NewDecoder()
	}
	text, _, _ := transform.Bytes(unicode.BOMOverride(fallback), data) // these decoders replace bad input
	return text
}

// parseXML returns the root element of a document.
func parseXML(data []byte) (*element, error) {
	if len(data) > MaxInput {
		return nil, &Error{Text: fmt.Sprintf("the document has %d bytes, more than %d", len(data), MaxInput)}
	}
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimRight(UTF8(data), "\x00\x1a")))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	document := &element{line: 1}
	if err := document.parseContent(d, "", 0); !errors.Is(err, io.EOF) {
		return nil, syntaxError(d, err)
	}
	switch roots := document.children; {
	case len(roots) == 0:
		return nil, document.errorf("the document is not XML: it has no element")
	case len(roots) > 1:
		return nil, roots[1].errorf("<%.60s> is a second root element; a document has one", roots[1].name)
	}
	return document.children[0], nil
}

func syntaxError(d *xml.Decoder, err error) error {
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
		return &Error{syntax.Line, fmt.Sprintf("malformed XML: %.200s", syntax.Msg)}
	}
	line, _ := d.InputPos()
	return &Error{line, fmt.Sprintf("%.200s", err)}
}

// parseContent reads up to the end tag. The root's namespace counts as that of the schema.
func (e *element) parseContent(d *xml.Decoder, rootSpace string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("elements are nested more than %d deep", maxDepth)
	}
	var pending []byte
	text := &e.text
	for {
		line, _ := d.InputPos()
		token, err := d.Token()
		if err != nil {
			return err
		}
		switch t := token.(type) {
		case xml.Directive:
			return errors.New("a DOCTYPE is not allowed; remove it")
		case xml.CharData:
			pending = append(pending, t...)
		case xml.EndElement:
			*text = string(pending)
			return nil
		case xml.StartElement:
			if depth == 0 {
				rootSpace = t.Name.Space
			}
			c := &element{name: t.Name.Local, attrs: slices.DeleteFunc(t.Attr, declaresNamespace), line: line}
			if t.Name.Space != rootSpace {
				c.space = t.Name.Space
			}
			*text = string(pending)
			text, pending = &c.tail, pending[:0]
			e.add(c)
			if err := c.parseContent(d, rootSpace, depth+1); err != nil {
				return err
			}
		}
	}
}

func declaresNamespace(a xml.Attr) bool { return a.Name.Space == "xmlns" || a.Name.Local == "xmlns" }

// hasText reports whether the element directly contains more than white space.
func (e *element) hasText() bool {
	return strings.TrimSpace(e.text) != "" ||
		slices.ContainsFunc(e.children, func(c *element) bool { return strings.TrimSpace(c.tail) != "" })
}

var (
	escapeText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#13;")
	escapeAttr = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "\r", "&#13;", "\n", "&#10;", "\t", "&#9;")
)

func (e *element) encode() []byte { return e.append(nil, "", "") }

// append writes the element. newline is a line break with the element's indentation, or "".
// It stops early once the output is too large for any parser of this package.
func (e *element) append(b []byte, parentSpace, newline string) []byte {
	if e.encoded != "" || len(b) > maxOutput {
		return append(b, e.encoded...)
	}
	b = e.appendStart(b, parentSpace)
	if len(e.children) == 0 && e.text == "" {
		return append(b, "/>"...)
	}
	b = append(b, '>')
	if len(e.children) == 0 || e.hasText() {
		b = append(b, escapeText.Replace(e.text)...)
		for _, c := range e.children {
			b = append(c.append(b, e.space, ""), escapeText.Replace(c.tail)...)
		}
		return append(b, "</"+e.name+">"...)
	}
	inner := newline
	if newline != "" {
		inner += "  "
	}
	for _, c := range e.children {
		b = c.append(append(b, inner...), e.space, inner)
	}
	return append(b, newline+"</"+e.name+">"...)
}

// maxOutput bounds the repetition of a long namespace in many elements.
const maxOutput = 32 << 20

func (e *element) appendStart(b []byte, parentSpace string) []byte {
	b = append(b, "<"+e.name...)
	if e.space != parentSpace {
		b = fmt.Appendf(b, ` xmlns="%s"`, escapeAttr.Replace(e.space))
	}
	for i, a := range e.attrs {
		switch {
		case len(b) > maxOutput:
			return b
		case a.Name.Space == "":
			b = append(b, ' ')
		case a.Name.Space == "http://www.w3.org/XML/1998/namespace":
			b = append(b, " xml:"...)
		default:
			b = fmt.Appendf(b, ` xmlns:a%d="%s" a%[1]d:`, i, escapeAttr.Replace(a.Name.Space))
		}
		b = fmt.Appendf(b, `%s="%s"`, a.Name.Local, escapeAttr.Replace(a.Value))
	}
	return b
}

// Indent returns a document with an XML declaration and one element on each line.
func Indent(document []byte) ([]byte, error) {
	root, err := parseXML(document)
	if err != nil {
		return nil, err
	}
	return append(root.append([]byte(xml.Header), "", "\n"), '\n'), nil
}
