package configfile

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
	"bellwether/media/mediaserver/attendant"
)

// decoder fills the Config of a file from its YAML.
type decoder struct {
	*File
	sections map[string]int // the lines of those that have begun
	aliased  int            // bytes
	held     int            // bytes of the objects, lists and lines so far
}

// nodeKeys are sections of a node's own file, and of the answers of setup.
var nodeKeys = []string{"node", "cluster", "sip", "workers", "admin", "webcall", "tls", "log", "mode"}

func (d *decoder) top(root *yaml.Node, continues bool) {
	if !d.is(root, yaml.MappingNode, "the file", "sections such as users: and trunks:") {
		return
	}
	sections := configtext.Sections()
	for pair := range slices.Chunk(root.Content, 2) {
		key, value := pair[0], pair[1]
		i := slices.IndexFunc(sections, func(s configtext.Field) bool { return s.Name == key.Value })
		switch first, twice := d.sections[key.Value]; {
		case strings.HasPrefix(key.Value, "x-"): // a place for anchors
		case slices.Contains(nodeKeys, key.Value):
			d.problem(key.Line, fmt.Sprintf("this looks like a node's own file, which has the section %s", key.Value),
				"check such a file with 'bellwether config check -c FILE'; 'bellwether config export' prints one to apply")
			return
		case key.Value == "menus":
			d.problem(key.Line, "a menu needs a number", "write it below attendants: and its number, or run 'bellwether attendant set'")
		case i < 0:
			d.unknown(key, "the file", reflect.TypeFor[api.Config]())
		case twice && (!continues || key != root.Content[0]):
			d.problem(key.Line, fmt.Sprintf("the section %s is written twice, first on line %d", key.Value, first), "write it once")
		default:
			d.sections[key.Value] = cmp.Or(first, key.Line)
			d.section(sections[i], value)
		}
	}
}

func isEmpty(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Style == 0 && (n.Value == "" || n.Value == "~")
}

// is reports whether a node is of a kind, and if not, says so.
func (d *decoder) is(n *yaml.Node, kind yaml.Kind, what, write string) bool {
	if n.Kind != kind {
		d.problem(n.Line, what+" is "+map[yaml.Kind]string{yaml.ScalarNode: "one value", yaml.SequenceNode: "a list", yaml.MappingNode: "a mapping"}[n.Kind], "write "+write)
	}
	return n.Kind == kind
}

// section appends the objects of a section. One without a value counts as absent, as after a truncation.
func (d *decoder) section(s configtext.Field, n *yaml.Node) {
	section := reflect.ValueOf(&d.Config).Elem().Field(s.Index)
	if isEmpty(n) {
		return
	}
	if section.Kind() == reflect.Pointer {
		d.value(section, n, s, s.Name)
		return
	}
	if section.IsNil() {
		section.Set(reflect.MakeSlice(section.Type(), 0, 0))
	}
	next := func(line int) reflect.Value {
		d.held += int(section.Type().Elem().Size())
		section.Grow(1)
		section.SetLen(section.Len() + 1)
		object := section.Index(section.Len() - 1)
		object.FieldByName("Line").SetInt(int64(line))
		return object
	}
	key := configtext.FieldsOf(section.Type().Elem())[0]
	switch {
	case n.Kind != yaml.ScalarNode && len(n.Content) == 0:
	case !key.Key && d.is(n, yaml.SequenceNode, s.Name, "each on a line such as - {match: any, trunk: acme}"):
		for _, item := range n.Content {
			d.fields(next(item.Line), item, "the "+s.Object)
		}
	case key.Key && d.is(n, yaml.MappingNode, s.Name, "each on an indented line, as its name or number, a colon and its values"):
		for pair := range slices.Chunk(n.Content, 2) {
			object := next(pair[0].Line)
			d.value(object.Field(key.Index), pair[0], key, "the name of a "+s.Object)
			d.object(object, pair[1], s.Object+" "+shown(pair[0].Value))
		}
	}
}

func (d *decoder) object(object reflect.Value, n *yaml.Node, what string) {
	switch o := object.Addr().Interface().(type) {
	case *api.ConfigSetting:
		switch {
		case isEmpty(n):
			d.problem(n.Line, what+" has no value", `write one, or "" for the default`)
		case o.Name == api.WebhookSetting:
			o.Secret = d.secret(n, what)
		case n.Kind == yaml.SequenceNode:
			o.Value = strings.Join(d.list(n, what, true), ",")
		case n.Kind == yaml.MappingNode:
			d.problem(n.Line, what+" is a mapping", "write each setting by its whole name, such as dial.country: DE")
		default:
			o.Value = d.text(n, what)
		}
	case *api.ConfigAttendant:
		d.menu(o, n, what)
	default:
		d.fields(object, n, what)
	}
}

func (d *decoder) menu(at *api.ConfigAttendant, n *yaml.Node, what string) {
	plan, err := attendant.ParseNode(n)
	var files []string
	if err == nil {
		files, err = plan.Files()
	}
	if err != nil {
		line, text := n.Line, err.Error()
		if _, unplaced := fmt.Sscanf(text, "line %d:", &line); unplaced == nil {
			_, text, _ = strings.Cut(text, ": ")
		}
		cause, write, _ := strings.Cut(text, "; ")
		d.problem(line, what+": "+cause, cmp.Or(nearestMenuWord(cause), write, "see 'bellwether attendant set --help'"))
		return
	}
	at.Menu, at.Prompts = configtext.MenuText(n), map[string][]byte{}
	for _, name := range files {
		at.Prompts[name] = nil
	}
}

// nearestMenuWord returns the advice for a misspelt key of a menu, or "".
func nearestMenuWord(cause string) string {
	key, unknown := strings.CutPrefix(cause, "unknown key ")
	near, ok := config.Nearest(strings.Trim(key, `"`), strings.Fields("menus timezone hours closed_days prompt keys extensions timeout tries on_timeout on_invalid"))
	if !unknown || !ok || strconv.Quote(near) == key {
		return ""
	}
	return "write " + near
}

// fields reads those of a struct.
func (d *decoder) fields(object reflect.Value, n *yaml.Node, what string) {
	all := configtext.FieldsOf(object.Type())
	if isEmpty(n) || !d.is(n, yaml.MappingNode, what, "keys with values, such as {"+all[1].Name+": …}") {
		return
	}
	line, seen := 0, make([]int, len(all))
	if at := object.FieldByName("Line"); at.IsValid() {
		line = cmp.Or(int(at.Int()), n.Line)
		at.SetInt(int64(line))
	}
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if key.Value == "closed_days" { // as a menu spells it
			key.Value = "closed-days"
		}
		switch i := slices.IndexFunc(all, func(f configtext.Field) bool { return f.Name == key.Value && !f.Key }); {
		case i < 0:
			d.unknown(key, what, object.Type())
		case seen[i] != 0:
			d.problem(key.Line, fmt.Sprintf("%s has %s twice, first on line %d", what, key.Value, seen[i]), "write it once")
		case isEmpty(pair[1]) && key.Value != "mailbox":
			d.noValue(key, what, object.Field(all[i].Index))
		default:
			if seen[i] = key.Line; key.Line != line {
				d.fieldLines[fieldAt{line, all[i].Name}], d.held = key.Line, d.held+nodeSize/2
			}
			d.value(object.Field(all[i].Index), pair[1], all[i], key.Value+" of "+what)
		}
	}
}

// noValue refuses a key that stands alone, as a flag would. Its default may be the opposite of what is meant.
func (d *decoder) noValue(key *yaml.Node, what string, field reflect.Value) {
	write := "write one after a colon, or remove the key"
	switch field.Interface().(type) {
	case bool, api.Switch:
		write = fmt.Sprintf("write %s: on, or %[1]s: off", key.Value)
	}
	d.problem(key.Line, fmt.Sprintf("%s of %s has no value", key.Value, what), write)
}

// shown returns a key for a message. What follows a colon, an equals sign or one of some other
// characters may be a secret.
func shown(key string, others ...string) string {
	if i := strings.IndexAny(key, ":="+strings.Join(others, "")); i >= 0 {
		key = key[:i+1] + "…"
	}
	return fmt.Sprintf("%.60s", key)
}

func (d *decoder) unknown(key *yaml.Node, what string, t reflect.Type) {
	names := func(t reflect.Type) (all []string) {
		for _, f := range configtext.FieldsOf(t) {
			if !f.Key {
				all = append(all, f.Name)
			}
		}
		return all
	}
	known, word := names(t), strings.ReplaceAll(strings.ToLower(key.Value), "_", "-")
	write := "write one of " + strings.Join(known, ", ")
	switch near, ok := config.Nearest(word, known); {
	case slices.Contains(known, "mailbox") && !slices.Contains(known, word) && slices.Contains(names(reflect.TypeFor[api.ConfigMailbox]()), word):
		write = "write it as mailbox: {" + word + ": …}"
	case ok:
		write = "write " + near
	case slices.Contains(known, strings.Split(word, " ")[0]):
		write = "write a colon after the key"
	case strings.Contains(word, ":"):
		write = "write a space after the colon"
	case strings.Contains(word, " ") || word != "" && !unicode.IsLetter(rune(word[0])):
		write = "if it belongs to the value before the comma, put that value in quotes, or a list in [ ]; else check its indentation"
	}
	d.problem(key.Line, fmt.Sprintf("%s has the unknown key %q", what, shown(key.Value, " \t")), write)
}

// value reads a field.
func (d *decoder) value(v reflect.Value, n *yaml.Node, f configtext.Field, what string) {
	switch field := v.Addr().Interface().(type) {
	case **api.Secret:
		*field = d.secret(n, what)
	case **api.ConfigMailbox:
		if *field = new(api.ConfigMailbox); n.Kind != yaml.ScalarNode {
			d.fields(reflect.ValueOf(*field).Elem(), n, "the "+what)
		} else if !isEmpty(n) {
			(*field).Remove = !d.boolean(n, what)
		}
	case *[]api.ConfigCriterion:
		if !isEmpty(n) && d.is(n, yaml.SequenceNode, what, "each on a line such as - {method: INVITE, server: as.example.org}") {
			*field = make([]api.ConfigCriterion, len(n.Content))
			for i, item := range n.Content {
				d.fields(reflect.ValueOf(&(*field)[i]).Elem(), item, "a criterion")
			}
		}
	case *[]string:
		*field = d.list(n, what, f.Whole)
	case *[]int:
		for _, text := range d.list(n, what, false) {
			*field = append(*field, d.number(&yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: text}, what))
		}
	default:
		d.single(v, n, f, what)
	}
	switch {
	case v.Kind() == reflect.Slice:
		d.held += v.Cap() * int(v.Type().Elem().Size())
	case v.Kind() == reflect.Pointer:
		d.held += int(v.Type().Elem().Size())
	}
}

// single reads a field that is no list.
func (d *decoder) single(v reflect.Value, n *yaml.Node, f configtext.Field, what string) {
	zeroCounts := v.Kind() == reflect.Pointer
	if zeroCounts {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch field := v.Addr().Interface().(type) {
	case *api.ConfigVoicemail:
		d.fields(v, n, what)
	case *bool:
		*field = d.boolean(n, what)
	case *api.Switch:
		*field = map[bool]api.Switch{true: api.On, false: api.Off}[d.boolean(n, what)]
	case *int:
		*field = d.number(n, what)
	case *api.Seconds:
		*field = d.seconds(n, what)
	case *string:
		*field = d.word(d.hoursAsText(n, f.Name, what), what, f.Words)
	}
}

// hoursAsText returns opening hours or closed days that are written as in a menu as one value, and any other node as it is.
func (d *decoder) hoursAsText(n *yaml.Node, key, what string) *yaml.Node {
	var parts []string
	separator := "; "
	switch {
	case key == "hours" && n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			parts = append(parts, d.text(pair[0], "a day of "+what)+" "+strings.Join(d.list(pair[1], what, true), ", "))
		}
	case key == "closed-days" && n.Kind == yaml.SequenceNode:
		parts, separator = d.list(n, what, true), ", "
	default:
		return n
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: strings.Join(parts, separator)}
}

func (d *decoder) text(n *yaml.Node, what string) string {
	if isEmpty(n) || !d.is(n, yaml.ScalarNode, what, "one value") {
		return ""
	}
	if strings.Contains(n.Value, "\n") {
		return n.Value
	}
	return strings.TrimSpace(n.Value)
}

// word reads one of some words in any letter case, or without words any text.
func (d *decoder) word(n *yaml.Node, what string, words []string) string {
	text := d.text(n, what)
	if len(words) == 0 || text == "" {
		return text
	}
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, text) }); i >= 0 {
		return words[i]
	}
	write := "write one of " + strings.Join(words, ", ")
	if near, ok := config.Nearest(strings.ToLower(text), words); ok {
		write = "write " + near
	}
	d.problem(n.Line, fmt.Sprintf("%s is %.60q", what, text), write)
	return ""
}

func (d *decoder) boolean(n *yaml.Node, what string) bool {
	return slices.Contains([]string{"on", "true", "yes"}, d.word(n, what, []string{"on", "off", "true", "false", "yes", "no"}))
}

func (d *decoder) number(n *yaml.Node, what string) int {
	text := d.text(n, what)
	value, err := strconv.ParseUint(text, 10, 31)
	if err != nil && n.Kind == yaml.ScalarNode {
		d.problem(n.Line, fmt.Sprintf("%s is %.60q", what, text), "write a whole number")
	}
	return int(value)
}

func (d *decoder) seconds(n *yaml.Node, what string) api.Seconds {
	text := d.text(n, what)
	t, err := time.ParseDuration(strings.ReplaceAll(text, " ", ""))
	if _, bare := strconv.ParseUint(text, 10, 31); err != nil && bare == nil {
		d.problem(n.Line, fmt.Sprintf("%s has no unit", what), "write "+text+"s")
	} else if (err != nil || t < 0 || t%time.Second != 0 || t > math.MaxInt32*time.Second) && n.Kind == yaml.ScalarNode {
		d.problem(n.Line, fmt.Sprintf("%s is %.60q", what, text), "write a time in whole seconds, such as 20s or 5m")
	}
	return api.Seconds(t / time.Second)
}

// list reads a list, or one value, whose commas separate items unless it is whole.
func (d *decoder) list(n *yaml.Node, what string, whole bool) (items []string) {
	switch {
	case isEmpty(n):
	case n.Kind == yaml.SequenceNode:
		items = []string{}
		for _, item := range n.Content {
			items = append(items, d.text(item, "an item of "+what))
		}
	case !d.is(n, yaml.ScalarNode, what, "a list, such as [21, 22]"):
	case whole:
		items = []string{n.Value}
	default:
		for item := range strings.SplitSeq(n.Value, ",") {
			items = append(items, strings.TrimSpace(item))
		}
	}
	return items
}

// secret never repeats what it has read.
func (d *decoder) secret(n *yaml.Node, what string) *api.Secret {
	switch named := n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[1].Kind == yaml.ScalarNode && !isEmpty(n.Content[1]); {
	case isEmpty(n):
		return nil
	case n.Kind == yaml.ScalarNode && n.Value == configtext.Hidden:
		return new(api.Secret)
	case n.Kind == yaml.ScalarNode && n.Value == api.ConfigNone:
		return &api.Secret{None: true}
	case named && n.Content[0].Value == "file":
		return &api.Secret{File: n.Content[1].Value}
	case named && n.Content[0].Value == "env":
		return &api.Secret{Env: n.Content[1].Value}
	}
	d.problem(n.Line, what+" is a secret, which this file does not hold", "write {file: FILE} or {env: VARIABLE}; "+configtext.Hidden+" keeps the stored one")
	return nil
}
