package configtext

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"bellwether/controller/api"
)

// Hidden stands for a secret that is stored.
const Hidden = "hidden"

type kind int

const (
	scalar kind = iota
	mapping
	sequence
)

// node is a value of the file.
type node struct {
	kind  kind
	key   string // within a mapping
	text  string
	items []node
}

// nodeOfObject leaves out the fields that are zero, the key, and without ids the name of a route.
func nodeOfObject(object reflect.Value, ids bool) node {
	switch o := object.Addr().Interface().(type) {
	case *api.ConfigSetting:
		if o.Secret != nil {
			return nodeOfValue(reflect.ValueOf(o.Secret))
		}
		return node{text: o.Value}
	case *api.ConfigAttendant:
		var doc yaml.Node
		if err := yaml.Unmarshal([]byte(o.Menu), &doc); err != nil || len(doc.Content) == 0 {
			return node{text: o.Menu}
		}
		return nodeOfYAML(doc.Content[0])
	}
	n := node{kind: mapping}
	for _, f := range FieldsOf(object.Type()) {
		v := object.Field(f.Index)
		if f.Key || f.ID && !ids || v.IsZero() || !f.Kept && v.Kind() == reflect.Slice && v.Len() == 0 {
			continue
		}
		item := nodeOfValue(v)
		item.key = f.Name
		n.items = append(n.items, item)
	}
	return n
}

func nodeOfValue(v reflect.Value) node {
	switch value := v.Interface().(type) {
	case *api.Secret:
		if value.None {
			return node{text: api.ConfigNone}
		}
		return node{text: Hidden}
	case *api.ConfigMailbox:
		if n := nodeOfObject(v.Elem(), true); len(n.items) > 0 {
			return n
		}
		return node{text: strconv.FormatBool(!value.Remove)}
	}
	switch v.Kind() {
	case reflect.Pointer:
		return nodeOfValue(v.Elem())
	case reflect.Struct:
		return nodeOfObject(v, true)
	case reflect.Slice:
		n := node{kind: sequence}
		for i := range v.Len() {
			n.items = append(n.items, nodeOfValue(v.Index(i)))
		}
		if len(n.items) == 1 && n.items[0].kind == scalar && !strings.Contains(n.items[0].text, ",") {
			return n.items[0]
		}
		return n
	}
	return node{text: fmt.Sprint(v.Interface())}
}

func nodeOfYAML(y *yaml.Node) (n node) {
	switch y.Kind {
	case yaml.MappingNode:
		n.kind = mapping
		for pair := range slices.Chunk(y.Content, 2) {
			item := nodeOfYAML(pair[1])
			item.key = pair[0].Value
			n.items = append(n.items, item)
		}
	case yaml.SequenceNode:
		n.kind = sequence
		for _, item := range y.Content {
			n.items = append(n.items, nodeOfYAML(item))
		}
	default:
		n.text = y.Value
	}
	return n
}

// multiline reports whether n is lines of text that a literal block keeps as they are.
func (n node) multiline() bool {
	body, ended := strings.CutSuffix(n.text, "\n")
	return ended && body != "" && !unicode.IsSpace(rune(body[0])) && !strings.HasSuffix(body, "\n") && !strings.Contains(n.text, " \n") &&
		!strings.Contains(body, "```") && !strings.ContainsFunc(body, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) })
}

// flow returns n in one line.
func (n node) flow() string {
	if n.kind == scalar {
		return quote(n.text)
	}
	parts := make([]string, len(n.items))
	for i, item := range n.items {
		if parts[i] = item.flow(); n.kind == mapping {
			parts[i] = quote(item.key) + ": " + parts[i]
		}
	}
	if n.kind == mapping {
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// otherTypes are words that YAML 1.1 takes for something else than text. on, off, true and false
// are left out: the file uses them in that sense.
var otherTypes = []string{"null", "y", "n", "yes", "no"}

// otherNumber is what YAML may take for a number or a date.
var otherNumber = regexp.MustCompile(`^(0[xob].*|[0-9_:]*\.?[0-9_]*([eE][-+]?[0-9]+)?|[0-9]{4}-[0-9]+-[0-9].*)$`)

// quote puts a text in quotes unless every reader of YAML takes it as it is written.
func quote(text string) string {
	plain := text != "" && !strings.HasSuffix(text, " ") && !strings.HasSuffix(text, ":") && !strings.Contains(text, ": ") &&
		!slices.Contains(otherTypes, strings.ToLower(text))
	for i, r := range text {
		plain = plain && (unicode.IsLetter(r) || unicode.IsDigit(r) || i > 0 && strings.ContainsRune(" .:_-@/+*'()=;", r))
	}
	if numeric := plain && text[0] <= '9' && otherNumber.MatchString(text); numeric {
		n, err := strconv.ParseUint(text, 10, 32)
		plain = err == nil && strconv.FormatUint(n, 10) == text
	}
	if plain {
		return text
	}
	return strconv.Quote(text)
}
