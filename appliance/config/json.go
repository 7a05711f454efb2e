package config

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// KeyProblem is a value that can be read, but not used.
type KeyProblem struct{ Key, What, Write string }

// ParseJSON reads a file that a program has written and a person may have edited, such as a PN's,
// into the struct at dst, by its json tags. It takes what Document does, a comma too many, and a
// number in quotes. If all values can be read, check judges them.
//
// The error is Problems, and dst then has the values that could be read. A []byte is never quoted.
func ParseJSON(name string, data []byte, dst any, check func() []KeyProblem) error {
	lines, p := plainLines(data)
	text := strings.ReplaceAll(strings.Join(lines, "\n"), "\t", " ")
	if p == nil {
		p = jsonSyntaxProblem(text)
	}
	r := &reader{file: name, json: true, lines: map[string]int{}}
	if p != nil {
		r.problem(p.Line, p.What, p.Write)
		return r.problems
	}
	root, err := Document(name, []byte(text))
	if err != nil {
		return err
	}
	if root == nil || root.Kind != yaml.MappingNode {
		r.problem(1, "the file has no keys", "restore it from a backup")
		return r.problems
	}
	r.object(root, "", reflect.ValueOf(dst).Elem())
	if len(r.problems) == 0 {
		for _, p := range check() {
			r.problem(r.lines[p.Key], p.Key+" "+p.What, p.Write)
		}
	}
	if len(r.problems) > 0 {
		return r.sorted()
	}
	return nil
}

// object reads a struct. As in encoding/json, a key may have any case, and null is no value.
func (r *reader) object(n *yaml.Node, path string, dst reflect.Value) {
	f := fields{}
	for field, value := range dst.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if key == "" || key == "-" {
			continue
		}
		f[key] = func(n *yaml.Node) {
			if !isNull(n) && (n.Kind != yaml.ScalarNode || n.Value != "") {
				r.field(join(path, key), value)(n)
			}
		}
	}
	for i := 0; n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		n.Content[i].Value = strings.ToLower(n.Content[i].Value)
	}
	r.mapping(n, path, f)
}

// field returns what reads a value of the type of dst.
func (r *reader) field(path string, dst reflect.Value) func(*yaml.Node) {
	switch p := dst.Addr().Interface().(type) {
	case *string:
		return parsed(r, path, p, "write a text in quotes", func(s string) (string, error) { return s, nil })
	case *bool:
		return parsed(r, path, p, "write true or false", boolean)
	case *int:
		return parsed(r, path, p, "write a whole number", whole[int](math.MinInt, math.MaxInt))
	case *uint16:
		return parsed(r, path, p, "write a port, such as 5060", whole[uint16](0, math.MaxUint16))
	case *netip.Addr:
		return parsed(r, path, p, `write one IP address, such as "192.0.2.1"`, serviceAddress)
	case *netip.AddrPort:
		return parsed(r, path, p, `write an IP address and a port, such as "192.0.2.1:9090", or ":9090" for all addresses`, portOrListener)
	case *[]byte:
		return func(n *yaml.Node) { r.base64(n, path, p) }
	}
	return func(n *yaml.Node) {
		switch dst.Kind() {
		case reflect.Pointer:
			dst.Set(reflect.New(dst.Type().Elem()))
			r.field(path, dst.Elem())(n)
		case reflect.Slice:
			r.array(n, path, dst)
		default:
			r.object(n, path, dst)
		}
	}
}

func (r *reader) array(n *yaml.Node, path string, dst reflect.Value) {
	if n.Kind != yaml.SequenceNode {
		r.problem(n.Line, path+" is "+describe(n), `write a list, such as ["a", "b"]`)
		return
	}
	dst.Set(reflect.MakeSlice(dst.Type(), len(n.Content), len(n.Content)))
	for i, element := range n.Content {
		r.field(path, dst.Index(i))(element)
	}
}

func (r *reader) base64(n *yaml.Node, path string, dst *[]byte) {
	b, err := base64.StdEncoding.DecodeString(n.Value)
	if err != nil {
		r.problem(n.Line, path+" is damaged", "restore it from a backup")
	}
	*dst, r.lines[path] = b, n.Line
}

// portOrListener takes ":9090" for 0.0.0.0:9090.
func portOrListener(s string) (netip.AddrPort, error) {
	if strings.LastIndexByte(s, ':') == 0 {
		s = "0.0.0.0" + s
	}
	return listener(s)
}

func whole[T int | uint16](lo, hi int64) func(string) (T, error) {
	return func(s string) (T, error) {
		n, err := number(lo, hi)(s)
		return T(n), err
	}
}

var (
	lastComma = regexp.MustCompile(`,(\s*[}\]])`)
	jsonKey   = regexp.MustCompile(`"([\w-]{1,30})"\s*:`)
)

// jsonSyntaxProblem finds where a text stops being JSON. It quotes only a key.
func jsonSyntaxProblem(text string) *Problem {
	text = lastComma.ReplaceAllString(text, " $1") + "\n"
	syntax, wrong := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage)))
	if !wrong {
		return nil
	}
	at := max(int(syntax.Offset)-1, 0)
	before := strings.TrimRightFunc(text[:at], unicode.IsSpace)
	line, lineBefore := 1+strings.Count(text[:at], "\n"), 1+strings.Count(before, "\n")
	key := "the beginning"
	if keys := jsonKey.FindAllStringSubmatch(before, -1); keys != nil {
		key = keys[len(keys)-1][1]
	}
	char, _ := utf8.DecodeRuneInString(text[at:])
	switch cause := syntax.Error(); {
	case strings.TrimSpace(text) == "":
		return &Problem{What: "the file is empty", Write: "restore it from a backup"}
	case strings.Contains(cause, "end of JSON") || strings.TrimSpace(text[at:]) == "":
		return &Problem{Line: lineBefore, What: "the file ends after " + key, Write: "end it with }, or restore it from a backup"}
	case char == '/' || char == '#':
		return &Problem{Line: line, What: "JSON has no comments", Write: "remove this one"}
	case strings.Contains(cause, "after top-level value"):
		return &Problem{Line: line, What: "this comes after the last }", Write: "move it in front of that"}
	case char == '"' && line > lineBefore && (strings.Contains(cause, "after object key:value") || strings.Contains(cause, "after array element")):
		return &Problem{Line: lineBefore, What: "a comma is missing after " + key, Write: "write it at the end of this line"}
	case char == '\n':
		return &Problem{Line: line, What: "the line ends within a text, after " + key, Write: `end the text with "`}
	}
	return &Problem{Line: line, What: fmt.Sprintf("this is not JSON, after %s%s", key, nonASCII(string(char))), Write: `write "key": "value", with straight double quotes`}
}
