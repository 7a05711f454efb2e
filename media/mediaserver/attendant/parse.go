package attendant

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"bellwether/cscf/service/vet"
	"bellwether/cscf/service/vet/yamlvalue"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/ivr"
)

// MaxSize is the size of the largest menu file, in bytes.
const MaxSize = 16 << 10

// Parse reads a menu file. Its error is one line that begins with the line number.
func Parse(file []byte) (*Plan, error) {
	text, err := decode(file)
	if err != nil {
		return nil, err
	}
	root, err := document(text)
	if err != nil {
		return nil, err
	}
	loss, lost := yamlvalue.FirstLoss(root, strings.Split(text, "\n"))
	p, err := ParseNode(root)
	if err != nil {
		return nil, err
	}
	p.Text = text
	if lost {
		p.loss = vet.Doubtf(text, "line %d: %s; %s", loss.Line, loss.What, loss.Write)
	}
	return p, nil
}

// ParseNode is Parse for a menu within another file. The plan has no Text. It rewrites the nodes
// that have the notation of the configuration file's other sections.
func ParseNode(root *yaml.Node) (*Plan, error) {
	r := &reader{}
	p := r.plan(root)
	if r.err != nil {
		return nil, r.err
	}
	p.ranges = r.ranges
	if r.respelt {
		text, err := yaml.Marshal(root)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", root.Line, err)
		}
		p.respelt = string(text)
	}
	return p, nil
}

// mistakes are lines for which the YAML library names no cause, or that it takes for a comment.
var mistakes = []struct {
	line  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`^ *\t`), "this line is indented with a tab; indent it with spaces"},
	{regexp.MustCompile(`^ +[*#] *: `), `the keys * and # need quotes; write "*": or "#":`},
	{regexp.MustCompile(`^ *[A-Za-z0-9_-]+:[A-Za-z]`), "the colon is not followed by a space; write key: value"},
	{regexp.MustCompile(`^ *[^#\s]+: +mailbox: +[^\s#]`), "a colon and a space follow mailbox; write such as mailbox 21"},
}

// decode returns a file as UTF-8 with line feeds, and without what editors add.
func decode(file []byte) (string, error) {
	if len(file) > MaxSize {
		return "", fmt.Errorf("line 1: the menu is larger than %d kB", MaxSize>>10)
	}
	text, _, _ := transform.String(encoding.BOMOverride(encoding.UTF8.NewDecoder()), string(file)) // bad bytes become RuneError
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ").Replace(text), "\n")
	for i, line := range lines {
		line = strings.TrimRight(line, " \t")
		if strings.HasPrefix(line, "```") {
			line = ""
		}
		if strings.ContainsFunc(line, func(r rune) bool { return r == utf8.RuneError || unicode.IsControl(r) && r != '\t' }) {
			return "", fmt.Errorf("line %d: this is not UTF-8 text; save the file as UTF-8", i+1)
		}
		for _, m := range mistakes {
			if m.line.MatchString(line) {
				return "", fmt.Errorf("line %d: %s", i+1, m.cause)
			}
		}
		lines[i] = line
	}
	return strings.Join(lines, "\n"), nil
}

var (
	syntaxError = regexp.MustCompile(`^yaml: (?:line (\d+): )?(.*)`)
	// grammarError is a fault for which the YAML library counts lines from 0.
	grammarError = regexp.MustCompile(`^did not find expected (<|node content|key|'-' indicator|',' or )`)
)

func document(text string) (root *yaml.Node, _ error) {
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errors.New("line 1: the file is empty; write menus: with a menu main")
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			line, cause := 0, err.Error()
			if m := syntaxError.FindStringSubmatch(cause); m != nil {
				line, _ = strconv.Atoi(m[1])
				cause = m[2]
			}
			if grammarError.MatchString(cause) {
				line++
			}
			return nil, fmt.Errorf("line %d: this is not YAML: %s; check the indentation and the colons from here on", max(line, 1), cause)
		case doc.Content[0].Tag == "!!null":
		case root != nil:
			return nil, fmt.Errorf("line %d: a second document begins here; remove the ---", doc.Line)
		default:
			root = doc.Content[0]
		}
	}
}

// reader walks a document and keeps the first error.
type reader struct {
	err     error
	jumps   []action // to menus
	ranges  []string
	respelt bool // a node has been rewritten
}

func (r *reader) fail(n *yaml.Node, format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("line %d: %s", n.Line, fmt.Sprintf(format, args...))
	}
}

// respell gives a node the text that every release reads.
func (r *reader) respell(n *yaml.Node, text string) {
	r.respelt = r.respelt || n.Value != text
	n.Value = text
}

func quote(s string) string { return fmt.Sprintf("%.60q", s) }

func (r *reader) is(n *yaml.Node, kind yaml.Kind, what, want string) bool {
	switch {
	case n.Kind == yaml.AliasNode:
		r.fail(n, "%s is a YAML alias; write the value itself", what)
	case n.Tag == "!!null":
		r.fail(n, "%s is empty; write %s", what, want)
	case n.Kind != kind:
		r.fail(n, "%s must be %s", what, want)
	}
	return r.err == nil
}

func (r *reader) scalar(n *yaml.Node, what string) string {
	r.is(n, yaml.ScalarNode, what, "one value")
	return strings.TrimSpace(n.Value)
}

func (r *reader) mapping(n *yaml.Node, what string, each func(key, value *yaml.Node)) {
	seen := map[string]int{}
	for i := 0; r.is(n, yaml.MappingNode, what, "indented lines of key: value") && i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		name := r.scalar(key, "a key")
		if first, twice := seen[name]; twice {
			r.fail(key, "%s is written twice, first on line %d", quote(name), first)
		}
		seen[name] = key.Line
		each(key, n.Content[i+1])
	}
}

// list reads a YAML list, or one value with commas.
func (r *reader) list(n *yaml.Node, what string) (items []*yaml.Node) {
	nodes := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		nodes = n.Content
	}
	for _, n := range nodes {
		for item := range strings.SplitSeq(r.scalar(n, what), ",") {
			items = append(items, &yaml.Node{Line: n.Line, Value: strings.TrimSpace(item)})
		}
	}
	return items
}

func (r *reader) number(n *yaml.Node, what, unit string, most int) int {
	value, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(r.scalar(n, what), unit)))
	if err != nil || value < 1 || value > most {
		r.fail(n, "%s is %s; write 1%s to %d%[3]s", what, quote(n.Value), unit, most)
	}
	return value
}

func (r *reader) plan(root *yaml.Node) *Plan {
	p := &Plan{menus: map[string]*menu{}}
	var needsZone *yaml.Node
	r.mapping(root, "the file", func(key, value *yaml.Node) {
		switch key.Value {
		case "menus":
			r.mapping(value, "menus", func(name, value *yaml.Node) { p.menus[name.Value] = r.menu(name.Value, value) })
		case "timezone":
			p.hours.Zone = r.zone(value)
		case "hours":
			p.hours.Week, needsZone = r.week(value), key
		case "closed_days", "closed-days":
			if p.hours.ClosedDays != nil {
				r.fail(key, "closed_days is written twice; write it once")
			}
			r.respell(key, "closed_days")
			p.hours.ClosedDays, needsZone = r.dates(value), key
		default:
			r.fail(key, "unknown key %s; the top level has menus, timezone, hours and closed_days", quote(key.Value))
		}
	})
	if p.hours.Zone == nil && needsZone != nil {
		r.fail(needsZone, "%s needs a time zone; add such as timezone: Europe/Berlin", needsZone.Value)
	}
	if p.menus[mainMenu] == nil {
		r.fail(root, "there is no menu main; write it under menus")
	}
	for _, a := range r.jumps {
		if p.menus[a.target] == nil {
			r.fail(&yaml.Node{Line: a.line}, "there is no menu %s; write it under menus", quote(a.target))
		}
	}
	return p
}

var extensionPattern = regexp.MustCompile(`^[0-9x]{1,15}$`)

func (r *reader) menu(name string, n *yaml.Node) *menu {
	m := &menu{keys: map[byte]action{}, timeout: 5 * time.Second, tries: 3, onTimeout: action{verb: hangup}}
	r.mapping(n, "the menu "+quote(name), func(key, value *yaml.Node) {
		switch key.Value {
		case "prompt":
			if m.prompt = r.scalar(value, "prompt"); !filepath.IsLocal(m.prompt) || len(m.prompt) > 128 ||
				strings.ContainsFunc(m.prompt, func(r rune) bool { return !unicode.IsPrint(r) }) {
				r.fail(value, "the prompt %s is not a file in the menu's folder or below it", quote(m.prompt))
			}
		case "keys":
			r.mapping(value, "keys", func(key, value *yaml.Node) {
				if len(key.Value) != 1 || !strings.Contains(ivr.AnyKey, key.Value) {
					r.fail(key, `%s is not a key of a phone; write 0 to 9, "*" or "#"`, quote(key.Value))
					return
				}
				m.keys[key.Value[0]] = r.action(value)
			})
		case "extensions":
			for _, item := range r.list(value, "extensions") {
				pattern := strings.ToLower(item.Value)
				if m.extensions = append(m.extensions, pattern); !extensionPattern.MatchString(pattern) {
					r.fail(item, "%s is not a pattern of extensions; write digits, and x for any digit, such as 1xxx", quote(item.Value))
				}
			}
		case "timeout":
			m.timeout = time.Duration(r.number(value, "timeout", "s", 30)) * time.Second
		case "tries":
			m.tries = r.number(value, "tries", "", 9)
		case "on_timeout":
			m.onTimeout = r.action(value)
		case "on_invalid":
			m.onInvalid = r.action(value)
		default:
			r.fail(key, "unknown key %s; a menu has prompt, keys, extensions, timeout, tries, on_timeout and on_invalid", quote(key.Value))
		}
	})
	if m.onInvalid.verb == "" {
		m.onInvalid = m.onTimeout
	}
	return m
}

func (r *reader) action(n *yaml.Node) action {
	const forms = "transfer USER, mailbox USER, menu NAME, repeat or hangup"
	r.is(n, yaml.ScalarNode, "an action", forms)
	if word, user, ok := strings.Cut(n.Value, ":"); ok && strings.EqualFold(word, mailbox) {
		r.respell(n, mailbox+" "+user)
	}
	verb, target, _ := strings.Cut(strings.Join(strings.Fields(n.Value), " "), " ")
	a := action{verb: strings.ToLower(verb), target: target, line: n.Line}
	switch {
	case (a.verb == repeat || a.verb == hangup) && target == "":
	case a.verb == submenu && target != "":
		r.jumps = append(r.jumps, a)
	case (a.verb == transfer || a.verb == mailbox) && target != "":
		if _, err := Resolve(target, "example.org"); err != nil {
			r.fail(n, "%v", err)
		}
	default:
		r.fail(n, "%s is not an action; write %s", quote(n.Value), forms)
	}
	return a
}

// Resolve returns the canonical URI of "1001", "1001@domain" or a SIP URI.
func Resolve(user, domain string) (string, error) {
	uri := strings.TrimSpace(user)
	if !strings.Contains(uri, "@") {
		uri += "@" + domain
	}
	if scheme, _, _ := strings.Cut(strings.ToLower(uri), ":"); scheme != "sip" && scheme != "sips" {
		uri = "sip:" + uri
	}
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User == "" || u.Password != "" || len(uri) > 256 {
		return "", fmt.Errorf("%s is not a user; write such as 1001 or 1001@example.org", quote(user))
	}
	return u.AOR(), nil
}
