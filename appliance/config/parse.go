package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Parse reads and checks a configuration; name is used in problems.
// Its error, if any, is Problems.
func Parse(name string, data []byte) (*Config, error) {
	r := &reader{file: name, lines: map[string]int{}}
	root := r.document(data)
	if root == nil {
		return nil, r.sorted()
	}
	return r.checked(root)
}

func (r *reader) checked(root *yaml.Node) (*Config, error) {
	c := r.config(root)
	r.unchallenged(c)
	if len(r.problems) > 0 {
		return nil, r.sorted()
	}
	c.File = r.file
	return c, nil
}

// reader walks a document and collects problems instead of stopping at the first.
type reader struct {
	file     string
	json     bool // it is that of ParseJSON, and has none of a node's keys
	problems Problems
	lines    map[string]int // where each scalar was written
}

func (r *reader) problem(line int, what, write string) {
	r.problems = append(r.problems, Problem{File: r.file, Line: max(line, 1), What: what, Write: write})
}

func (r *reader) sorted() Problems {
	slices.SortStableFunc(r.problems, func(a, b Problem) int { return a.Line - b.Line })
	return r.problems
}

// document returns the root node, or nil after a problem.
func (r *reader) document(data []byte) *yaml.Node {
	root, err := Document(r.file, data)
	if !errors.As(err, &r.problems) && root == nil {
		r.problem(1, "the file is empty", "write at least node.name, cluster, sip.domain and sip.address")
	}
	return root
}

// fields maps the keys of a mapping to what reads them.
type fields map[string]func(*yaml.Node)

// mapping reads the keys of n and returns which were there.
func (r *reader) mapping(n *yaml.Node, path string, f fields) map[string]*yaml.Node {
	seen := map[string]*yaml.Node{}
	if p, found := mistake(n.Value); found && n.Kind == yaml.ScalarNode && n.Style == 0 { // its only key was not read as one
		r.problem(n.Line, fmt.Sprintf("%s is %s: %s", path, describe(n), p.What), p.Write)
		return seen
	}
	if !r.is(n, yaml.MappingNode, path) {
		return seen
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, v := n.Content[i], n.Content[i+1]
		key := join(path, k.Value)
		read, known := f[k.Value]
		switch {
		case k.Kind != yaml.ScalarNode || !known:
			r.problem(k.Line, "unknown key "+show(k, key), r.suggest(path, k.Value, f))
		case seen[k.Value] != nil:
			r.problem(k.Line, fmt.Sprintf("%s is written twice, first on line %d", key, seen[k.Value].Line), "write it once")
		case path == "" && isNull(v): // a section without keys is as good as none
		default:
			seen[k.Value] = k
			read(v)
		}
	}
	return seen
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// is reports whether n is of the kind, and if not, says so.
func (r *reader) is(n *yaml.Node, kind yaml.Kind, path string) bool {
	if n.Kind == kind && n.Anchor == "" {
		return true
	}
	if path == "" {
		path = "the file"
	}
	example, section := exampleOf(path)
	switch {
	case n.Kind == yaml.AliasNode || n.Anchor != "":
		r.problem(n.Line, path+" uses a YAML anchor or alias", "write the value itself")
	case section:
		r.problem(n.Line, fmt.Sprintf("%s is %s", path, describe(n)), "write "+example)
	case kind == yaml.MappingNode:
		r.problem(n.Line, fmt.Sprintf("%s is %s", path, describe(n)), "write keys with values, such as name: n1")
	case kind == yaml.SequenceNode:
		r.problem(n.Line, fmt.Sprintf("%s is %s", path, describe(n)), "write a list, such as [a, b]")
	default:
		r.problem(n.Line, fmt.Sprintf("%s is %s", path, describe(n)), "write one value")
	}
	return false
}

func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	if n.Tag == "!!null" {
		return "empty"
	}
	return "the value " + strconv.Quote(clip(n.Value))
}

// show quotes a key that may hold anything.
func show(k *yaml.Node, key string) string {
	if k.Kind != yaml.ScalarNode {
		return "(" + describe(k) + ")"
	}
	return strconv.Quote(clip(key))
}

func clip(s string) string {
	if len(s) > 60 {
		return s[:60] + "..."
	}
	return s
}

// text returns a scalar's text; false after a problem.
func (r *reader) text(n *yaml.Node, path, write string) (string, bool) {
	if !r.is(n, yaml.ScalarNode, path) {
		return "", false
	}
	if n.Tag == "!!null" || n.Value == "" {
		r.problem(n.Line, path+" is empty", write)
		return "", false
	}
	if last, _ := utf8.DecodeLastRuneInString(n.Value); n.Style == 0 && unicode.In(last, unicode.Zs, unicode.Cf) {
		r.problem(n.Line, fmt.Sprintf("%s ends with the invisible character %U", path, last), "remove it")
		return "", false
	}
	r.lines[path] = n.Line
	return n.Value, true
}

// parsed returns a reader of a scalar into dst by f; f's error says what is wrong.
func parsed[T any](r *reader, path string, dst *T, write string, f func(string) (T, error)) func(*yaml.Node) {
	return func(n *yaml.Node) {
		s, ok := r.text(n, path, write)
		if !ok {
			return
		}
		v, err := f(s)
		if err != nil {
			r.problem(n.Line, fmt.Sprintf("%s %q %v%s", path, clip(s), err, nonASCII(s)), write)
			return
		}
		*dst = v
	}
}

func oneOf[T ~string](all ...T) func(string) (T, error) {
	return func(s string) (T, error) {
		if keyword := T(strings.ToLower(s)); slices.Contains(all, keyword) {
			return keyword, nil
		}
		return "", errors.New("does not exist")
	}
}

// boolean also accepts the yes, no, on and off of YAML 1.1, in any case.
func boolean(s string) (bool, error) {
	switch strings.ToLower(s) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, errors.New("is neither true nor false")
}

func number(lo, hi int64) func(string) (int64, error) {
	return func(s string) (int64, error) {
		n, err := strconv.ParseInt(s, 10, 64)
		switch {
		case errors.Is(err, strconv.ErrSyntax):
			return 0, errors.New("is not a whole number")
		case err != nil || n < lo || n > hi:
			return 0, fmt.Errorf("is not between %d and %d", lo, hi)
		}
		return n, nil
	}
}

// span reads a number of units as a duration.
func (r *reader) span(path string, dst *time.Duration, unit time.Duration, lo, hi int64) func(*yaml.Node) {
	write := fmt.Sprintf("write a whole number from %d to %d", lo, hi)
	return parsed(r, path, dst, write, func(s string) (time.Duration, error) {
		n, err := number(lo, hi)(s)
		return time.Duration(n) * unit, err
	})
}

var label = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`)

func name(s string) (string, error) {
	if !label.MatchString(s) {
		return "", errors.New("is not a name")
	}
	return s, nil
}

func directory(limit int) func(string) (string, error) {
	return func(s string) (string, error) {
		switch {
		case !filepath.IsAbs(s):
			return "", errors.New("is not an absolute path")
		case strings.ContainsRune(s, 0):
			return "", errors.New("contains a NUL")
		case len(s) > limit:
			return "", fmt.Errorf("is longer than %d characters", limit)
		}
		return filepath.Clean(s), nil
	}
}

// What people write where an address must be.
var (
	hostName = regexp.MustCompile(`^[A-Za-z0-9.-]*[A-Za-z][A-Za-z0-9.-]*$`)
	hostPort = regexp.MustCompile(`^[A-Za-z0-9.-]*[A-Za-z][A-Za-z0-9.-]*:[0-9]+$`)
)

var prefixLength = regexp.MustCompile(`^[0-9A-Fa-f.:]+/[0-9]+$`)

func endpoint(s string) (netip.AddrPort, error) {
	a, err := netip.ParseAddrPort(s)
	switch {
	case err != nil && hostPort.MatchString(s):
		return a, errors.New("is a name with a port, and names are not looked up")
	case err != nil:
		return a, errors.New("is not an address with a port")
	case a.Port() == 0:
		return a, errors.New("has port 0")
	case a.Addr().Zone() != "":
		return a, errors.New("has a zone")
	case a.Addr().IsUnspecified():
		return a, errors.New("is the wildcard address, but other nodes need a specific one")
	case a.Addr().IsMulticast():
		return a, errors.New("is a multicast address")
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()), nil
}

// listener is an endpoint that may stand for every address of the machine.
func listener(s string) (netip.AddrPort, error) {
	if a, err := netip.ParseAddrPort(s); err == nil && a.Port() != 0 && a.Addr().IsUnspecified() {
		return a, nil
	}
	return endpoint(s)
}

func serviceAddress(s string) (netip.Addr, error) {
	a, err := netip.ParseAddr(s)
	switch {
	case err != nil && hostName.MatchString(s):
		return a, errors.New("is a name, and names are not looked up")
	case err != nil && prefixLength.MatchString(s):
		return a, errors.New("has a prefix length")
	case err != nil:
		return a, errors.New("is not an IP address")
	case a.Zone() != "":
		return a, errors.New("has a zone, which no SIP message can carry")
	}
	switch a = a.Unmap(); {
	case a.IsUnspecified():
		return a, errors.New("is the wildcard address, but phones need a specific one")
	case a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return a, errors.New("is not a unicast address")
	case a.Is6() && a.IsLinkLocalUnicast():
		return a, errors.New("is a link-local address, which is valid on one link only")
	}
	return a, nil
}

var domainLabel = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

func domain(s string) (string, error) {
	s = strings.TrimSuffix(strings.ToLower(s), ".")
	if _, err := netip.ParseAddr(s); err == nil {
		return "", errors.New("is an address")
	}
	if len(s) > 253 {
		return "", errors.New("is longer than 253 characters")
	}
	for l := range strings.SplitSeq(s, ".") {
		if !domainLabel.MatchString(l) {
			return "", errors.New("is not a domain name")
		}
	}
	return s, nil
}

func level(s string) (slog.Level, error) {
	switch strings.ToLower(s) {
	case "debug":
		return slog.LevelDebug, nil
	case "info":
		return slog.LevelInfo, nil
	case "warn", "warning":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	}
	return 0, errors.New("does not exist")
}

// CheckName says what is wrong with the name of a node, and what to write.
func CheckName(s string) error {
	if _, err := name(s); err != nil {
		return fmt.Errorf("%q is not a valid node name%s; write 1 to 32 lower-case letters, digits and hyphens", clip(s), nonASCII(s))
	}
	return nil
}

// CheckDomain is the same for a SIP domain.
func CheckDomain(s string) error {
	if _, err := domain(s); err != nil {
		return fmt.Errorf("%q is not a SIP domain%s; write a name such as ims.example.org", clip(s), nonASCII(s))
	}
	return nil
}
