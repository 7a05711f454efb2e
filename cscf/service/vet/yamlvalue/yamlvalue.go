// Package yamlvalue finds where YAML's parser has taken a part out of a value that a person wrote:
// a word that begins with ! or &, or the end of a name such as Room #2.
//
// It is pure. A Loss quotes no value, since a file may hold a secret.
package yamlvalue

import (
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// Loss is a value that is not read as it is written.
type Loss struct {
	Line        int
	What, Write string
}

// standardTags only repeat the type of a value.
var standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!map", "!!seq"}

// FirstLoss returns the first one of a document, which was parsed from some lines.
func FirstLoss(root *yaml.Node, lines []string) (Loss, bool) {
	f := finder{lines: lines, aliased: map[*yaml.Node]bool{}}
	f.noteAliases(root)
	return f.find(root, "")
}

type finder struct {
	lines   []string
	aliased map[*yaml.Node]bool

	// The last line that was needed, since a column counts characters and a line may have many values.
	line  int
	runes []rune
}

func (f *finder) noteAliases(n *yaml.Node) {
	if n.Alias != nil {
		f.aliased[n.Alias] = true
	}
	for _, child := range n.Content {
		f.noteAliases(child)
	}
}

// find searches a node, which is the value of a key or is within it.
func (f *finder) find(n *yaml.Node, key string) (Loss, bool) {
	const quote = "put the value in quotes"
	scalar, tagged := n.Kind == yaml.ScalarNode, n.Style&yaml.TaggedStyle != 0
	switch {
	case tagged && !slices.Contains(standardTags, n.Tag), scalar && !tagged && strings.HasPrefix(f.from(n, 0), "!"):
		return Loss{n.Line, "a value begins with !, and YAML drops that word as a tag", quote}, true
	case scalar && n.Anchor != "" && !f.aliased[n] && !strings.HasPrefix(key, "x-"):
		return Loss{n.Line, "a value begins with &, and YAML drops that word as an anchor", quote}, true
	case scalar && n.Style == 0 && f.isCut(n, key):
		return Loss{n.Line, "a value has a # after a space, and YAML drops the rest as a comment", quote + ", or begin the comment with # and a space"}, true
	}
	for i, child := range n.Content {
		within := key
		if n.Kind == yaml.MappingNode && i%2 == 1 && !strings.HasPrefix(key, "x-") {
			within = n.Content[i-1].Value
		}
		if loss, found := f.find(child, within); found {
			return loss, true
		}
	}
	return Loss{}, false
}

// isCut reports whether what follows a plain value looks like its rest rather than a comment: one
// space, a # and a digit after a word, or in a name any character.
func (f *finder) isCut(n *yaml.Node, key string) bool {
	value := []rune(n.Value)
	rest, ok := strings.CutPrefix(f.from(n, len(value)), " #")
	if !ok || rest == "" {
		return false
	}
	next := []rune(rest)[0]
	if key == "name" {
		return !unicode.IsSpace(next) && next != '#'
	}
	return unicode.IsDigit(next) && len(value) > 0 && unicode.IsLetter(value[len(value)-1])
}

// from returns the three characters at some distance from the start of a node; "" if its line has no ! or #.
func (f *finder) from(n *yaml.Node, distance int) string {
	if n.Line < 1 || n.Line > len(f.lines) {
		return ""
	}
	if f.line != n.Line {
		f.line, f.runes = n.Line, nil
		if line := f.lines[n.Line-1]; strings.ContainsAny(line, "!#") {
			f.runes = []rune(line)
		}
	}
	at := min(max(n.Column-1+distance, 0), len(f.runes))
	return string(f.runes[at:min(at+3, len(f.runes))])
}
