package configtext

import (
	"bufio"
	"io"
	"math"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/api"
)

// An export begins and ends with these comments, by which a truncated one is recognised.
const (
	FirstLine = "# bellwether config export"
	LastLine  = "# end of the export"
)

// width is that up to which an object stands in one line.
const width = 100

// Write writes a configuration.
func Write(w io.Writer, c api.Config) error {
	out := bufio.NewWriter(w) // it keeps the first error for Flush
	_, _ = out.WriteString(FirstLine + "\n")
	var text []byte
	for _, section := range Sections() {
		text = []byte(section.Name + ":\n")
		for object := range Objects(&c, section) {
			n := nodeOfObject(object, true)
			switch n.key = KeyOf(object); object.Addr().Interface().(type) {
			case *api.ConfigVoicemail:
				text = appendItems(text, n, "  ")
			case *api.ConfigRoute:
				text = appendItems(text, node{kind: sequence, items: []node{n}}, "  ")
			default:
				text = appendItems(text, node{kind: mapping, items: []node{n}}, "  ")
			}
			_, _ = out.Write(text)
			text = text[:0]
		}
	}
	_, _ = out.WriteString(LastLine + "\n")
	return out.Flush()
}

// MenuText returns the menu of an attendant, which has no aliases, as a file of its own.
func MenuText(menu *yaml.Node) string { return string(appendItems(nil, nodeOfYAML(menu), "")) }

// appendItems appends the items of a mapping or a sequence, each on lines of its own.
func appendItems(text []byte, n node, indent string) []byte {
	for _, item := range n.items {
		head, inner := indent+"-", indent+"  "
		if n.kind == mapping {
			head = indent + quote(item.key) + ":"
		}
		switch line := head + " " + item.flow(); {
		case item.multiline():
			text = append(text, head+" |\n"...)
			for part := range strings.Lines(item.text) {
				text = append(text, strings.TrimRight(inner+part, " \n")+"\n"...)
			}
		case len(item.items) == 0, utf8.RuneCountInString(line) <= width && item.depth() <= 2:
			text = append(text, line+"\n"...)
		case n.kind == sequence:
			first := len(text)
			text = appendItems(text, item, inner)
			copy(text[first:], head)
		default:
			text = appendItems(append(text, head+"\n"...), item, inner)
		}
	}
	return text
}

// depth counts the mappings within each other. Lines of text count as too deep for one line.
func (n node) depth() (deepest int) {
	if n.multiline() {
		return math.MaxInt8
	}
	for _, item := range n.items {
		deepest = max(deepest, item.depth())
	}
	if n.kind == mapping {
		deepest++
	}
	return deepest
}
