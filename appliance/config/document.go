package config

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"bellwether/cscf/service/vet/yamlvalue"
)

// Document parses a YAML file that a person wrote, the configuration or the answers
// of setup, and returns its root node: nil if the file has no content. It accepts
// UTF-8 and UTF-16, a Markdown code fence around the text, and no-break spaces in
// place of the spaces that YAML's syntax needs.
//
// The error is Problems. They quote no value, since the file may hold a secret.
func Document(name string, data []byte) (*yaml.Node, error) {
	fail := func(p Problem) (*yaml.Node, error) {
		p.File, p.Line = name, max(p.Line, 1)
		return nil, Problems{p}
	}
	lines, p := plainLines(data)
	if p != nil {
		return fail(*p)
	}
	var root *yaml.Node
	for dec := yaml.NewDecoder(strings.NewReader(strings.Join(lines, "\n"))); ; {
		var doc yaml.Node
		switch err := dec.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return fail(syntaxProblem(lines, err))
		case isNull(doc.Content[0]): // such as after a final ---
		case root != nil:
			return fail(Problem{Line: doc.Line, What: "a second document begins here", Write: "write one document, without ---"})
		case doc.Content[0].Kind == yaml.ScalarNode: // no line has "key: value"
			if p, found := firstMistake(lines); found {
				return fail(p)
			}
			fallthrough
		default:
			root = doc.Content[0]
		}
	}
}

// WholeDocument is Document, and also refuses a value of which YAML drops a part. It is not for
// a node's own file, with which the node must start after an upgrade; "bellwether check" judges that.
func WholeDocument(name string, data []byte) (*yaml.Node, error) {
	root, err := Document(name, data)
	if root == nil {
		return nil, err
	}
	lines, _ := plainLines(data) // Document has read them
	if loss, lost := yamlvalue.FirstLoss(root, lines); lost {
		return nil, Problems{{File: name, Line: loss.Line, What: loss.What, Write: loss.Write}}
	}
	return root, nil
}

// plainLines returns the lines of a file without what editors and web pages add, or why it is no text.
func plainLines(data []byte) ([]string, *Problem) {
	if len(data) > MaxSize {
		return nil, &Problem{What: "the file is larger than 1 MB", Write: "write only the keys of a node"}
	}
	lines := splitLines(decodeUTF16(data))
	for i, line := range lines {
		if p, found := encodingMistake(line); found {
			p.Line = i + 1
			return nil, &p
		}
		lines[i] = syntaxSpaces.ReplaceAllStringFunc(line, asciiSpaces)
		if codeFence.MatchString(lines[i]) {
			lines[i] = ""
		}
	}
	return lines, nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// decodeUTF16 returns the text of a file, which is UTF-16 if it has that byte order mark.
func decodeUTF16(data []byte) string {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	}
	if order == nil || len(data)%2 != 0 {
		return string(data)
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return string(utf16.Decode(units))
}

// Text returns a file that a person wrote as UTF-8, without a byte order mark, and with line feeds.
func Text(data []byte) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(decodeUTF16(data), "\ufeff"))
}

var lineEnd = regexp.MustCompile(`\r\n?|\n`)

func splitLines(text string) []string { return lineEnd.Split(strings.TrimPrefix(text, "\ufeff"), -1) }

var (
	codeFence    = regexp.MustCompile("^ *```[A-Za-z]* *$")
	syntaxSpaces = regexp.MustCompile(`^\p{Zs}*-?\p{Zs}+|[:,{\[]\p{Zs}+`)
)

func asciiSpaces(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Zs, r) {
			return ' '
		}
		return r
	}, s)
}

// encodingMistake finds bytes in a line that YAML does not allow anywhere.
func encodingMistake(line string) (Problem, bool) {
	if !utf8.ValidString(line) || strings.ContainsRune(line, 0) {
		return Problem{What: "this line is not UTF-8 text", Write: "save the file with the encoding UTF-8"}, true
	}
	for _, r := range line {
		if unicode.IsControl(r) && r != '\t' && r != '\u0085' {
			return Problem{What: fmt.Sprintf("this line has the control character %U", r), Write: "remove it"}, true
		}
	}
	return Problem{}, false
}

// mistakes are frequent ones for which the YAML library's message names no cause.
var mistakes = []struct {
	line        *regexp.Regexp
	what, write string
}{
	{regexp.MustCompile(`^ *\t\s*[^\s#]`), "this line is indented with a tab", "indent it with spaces"},
	{regexp.MustCompile(`^[ \t]*\t[ \t]*(#|$)`), "this line begins with a tab", "remove the tab"},
	{regexp.MustCompile(`^ *(- +)?[A-Za-z][\w.]*:(/?[^\s:/])`), "the colon after the key is not followed by a space", "write key: value"},
	{regexp.MustCompile(`^ *[A-Za-z][\w.]* *=`), "the key is followed by = instead of a colon", "write key: value"},
	{regexp.MustCompile(`^ *(- +)?[A-Za-z][\w.]* *：`), "the key is followed by a full-width colon", "write key: value with an ASCII colon"},
	{regexp.MustCompile(`^\[[A-Za-z]+\] *$`), "this is a section of an INI file", "write section: and indent its keys below it"},
	{regexp.MustCompile(`^ *(//|;)`), "a comment begins with // or ;", "begin it with #"},
	{regexp.MustCompile(`^[^#]*\b(overflow|closed|forward[a-z-]*|also-ring|on_[a-z]+): +mailbox: +[^\s#]`), "a colon and a space follow mailbox", "write it without the space, such as mailbox:21"},
	{regexp.MustCompile(`^[^#"']*\{[^#}"']*\S #\S[^#]*\}`), "a value has a # after a space, and YAML drops the rest as a comment", "put the value in quotes"},
}

// mistake looks a line up in mistakes; the Problem has no place yet.
func mistake(line string) (Problem, bool) {
	for _, m := range mistakes {
		if m.line.MatchString(line) {
			return Problem{What: m.what, Write: m.write}, true
		}
	}
	return Problem{}, false
}

func firstMistake(lines []string) (Problem, bool) {
	for i, line := range lines {
		if p, found := mistake(line); found {
			p.Line = i + 1
			return p, true
		}
	}
	return Problem{}, false
}

var (
	syntaxLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

	// grammarFault is what the YAML library says of a fault for which it counts
	// lines from 0; for others it counts from 1.
	grammarFault = regexp.MustCompile(`^did not find expected (<|node content|key|'-' indicator|',' or )`)

	// Unquoted IPv6 addresses that YAML does not take for a value.
	bareAddress  = regexp.MustCompile(`^[^#]*[\[{,:] *::[0-9a-fA-F]`)
	bareEndpoint = regexp.MustCompile(`^[^#]*: +\[[0-9a-fA-F:]+\]:`)
)

// syntaxProblem turns an error of the YAML library into a Problem.
func syntaxProblem(lines []string, err error) Problem {
	if p, found := firstMistake(lines); found {
		return p
	}
	text, line := err.Error(), 1
	if m := syntaxLine.FindStringSubmatch(text); m != nil {
		if n, err := strconv.Atoi(m[1]); err == nil {
			line = n
		}
		text = text[len(m[0]):]
		if grammarFault.MatchString(text) {
			line++
		}
	}
	if strings.HasPrefix(text, "did not find expected key") { // the library names the line on which the mapping begins
		line = sort.Search(len(lines), func(n int) bool {
			fault := yaml.Unmarshal([]byte(strings.Join(lines[:n], "\n")), new(yaml.Node))
			return fault != nil && fault.Error() == err.Error()
		})
	}
	if strings.HasPrefix(text, "unknown anchor") { // the library would quote the value
		return Problem{Line: line, What: "a value begins with *", Write: "put it in quotes"}
	}
	write := "check the indentation and the colons around this line"
	switch {
	case slices.ContainsFunc(lines, bareEndpoint.MatchString):
		write = `put an IPv6 address with a port in quotes, such as "[::1]:9090"`
	case slices.ContainsFunc(lines, bareAddress.MatchString):
		write = `put an IPv6 address that begins with a colon in quotes, such as "::1"`
	}
	return Problem{Line: line, What: "this is not YAML: " + text, Write: write}
}

// nonASCII returns a remark on the first character of a refused value that is not
// ASCII, such as a typographic quote or a full-width letter; "" if there is none.
func nonASCII(value string) string {
	for _, r := range value {
		if r > unicode.MaxASCII {
			return fmt.Sprintf(" (it has the non-ASCII character %#U)", r)
		}
	}
	return ""
}
