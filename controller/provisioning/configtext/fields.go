// Package configtext writes an api.Config as YAML, and describes its fields from their tags.
//
// It reads no file, and knows nothing of a cluster. The same configuration always gives the same
// text, which has no default and no secret. It fails only if its writer does.
package configtext

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"bellwether/controller/api"
)

// Field describes a field of an api.Config, or of one of its objects. api.Config explains the tags.
type Field struct {
	Name   string // in the file
	Index  int    // in its struct
	Object string // of a section: the noun for each of its objects

	Key, ID, Phone, Whole, Kept bool
	Reset                       string // of a field that is Kept; "": none
	Words                       []string
}

var fields sync.Map // []Field by reflect.Type

// FieldsOf returns the fields of a struct that a file has, in its order.
func FieldsOf(t reflect.Type) []Field {
	if known, ok := fields.Load(t); ok {
		return known.([]Field)
	}
	var all []Field
	for i := range t.NumField() {
		tag := t.Field(i).Tag
		name, _, _ := strings.Cut(tag.Get("json"), ",")
		role := tag.Get("config")
		f := Field{
			Name: strings.ReplaceAll(name, "_", "-"), Index: i, Object: tag.Get("object"), Words: strings.Fields(tag.Get("words")),
			Key: role == "key", ID: role == "id", Phone: role == "phone", Whole: role == "whole",
		}
		if f.Reset, f.Kept = tag.Lookup("kept"); name != "" && role != "-" {
			all = append(all, f)
		}
	}
	fields.Store(t, all)
	return all
}

// Sections returns the fields of api.Config.
func Sections() []Field { return FieldsOf(reflect.TypeFor[api.Config]()) }

// Objects returns the structs of a section of a configuration.
func Objects(c *api.Config, section Field) iter.Seq[reflect.Value] {
	return func(yield func(reflect.Value) bool) {
		switch v := reflect.ValueOf(c).Elem().Field(section.Index); {
		case v.IsNil():
		case v.Kind() == reflect.Pointer:
			yield(v.Elem())
		default:
			for i := 0; i < v.Len() && yield(v.Index(i)); i++ {
				continue
			}
		}
	}
}

// ClearPhoneFields takes out of a configuration what users can set from their phones.
func ClearPhoneFields(c *api.Config) {
	var clearIn func(object reflect.Value)
	clearIn = func(object reflect.Value) {
		for _, f := range FieldsOf(object.Type()) {
			if v := object.Field(f.Index); f.Phone {
				v.SetZero()
			} else if v.Type() == reflect.TypeFor[*api.ConfigMailbox]() && !v.IsNil() {
				clearIn(v.Elem())
			}
		}
	}
	for _, section := range Sections() {
		for object := range Objects(c, section) {
			clearIn(object)
		}
	}
}

// KeyOf returns what names an object within its section; "" for the voicemail settings.
func KeyOf(object reflect.Value) string {
	if r, ok := reflect.TypeAssert[*api.ConfigRoute](object.Addr()); ok {
		return RouteName(*r)
	}
	if first := FieldsOf(object.Type())[0]; first.Key {
		return object.Field(first.Index).String()
	}
	return ""
}

// RouteName tells routes apart, as in "any to trunk acme".
func RouteName(r api.ConfigRoute) string {
	target := api.Route{Trunk: r.Trunk, Users: r.User, Voicemail: r.Voicemail, Subscribers: r.Subscribers, Block: r.Block}.Target()
	switch {
	case r.FromTrunk != "":
		return r.Match + " from trunk " + r.FromTrunk + " to " + target
	case r.Incoming:
		return r.Match + " from any trunk to " + target
	}
	return r.Match + " to " + target
}

// Compare returns how two objects of one type differ. Either may be the zero reflect.Value, for none.
func Compare(before, after reflect.Value) (changes []api.FieldChange) {
	old, now := flatten(before), flatten(after)
	for _, f := range now {
		i := slices.IndexFunc(old, func(o leaf) bool { return o.path == f.path })
		if i < 0 {
			changes = append(changes, api.FieldChange{Field: f.path, New: f.text})
		} else if old[i].text != f.text {
			changes = append(changes, api.FieldChange{Field: f.path, Old: old[i].text, New: f.text})
		}
	}
	for _, o := range old {
		if !slices.ContainsFunc(now, func(f leaf) bool { return o.path == f.path }) {
			changes = append(changes, api.FieldChange{Field: o.path, Old: o.text})
		}
	}
	return changes
}

// leaf is a value, by the keys that lead to it.
type leaf struct{ path, text string }

func flatten(object reflect.Value) (all []leaf) {
	var walk func(path string, n node)
	walk = func(path string, n node) {
		switch {
		case n.kind == mapping, n.kind == sequence && len(n.items) > 0 && n.items[0].kind == mapping:
			for i, item := range n.items {
				walk(strings.TrimPrefix(path+"."+cmp.Or(item.key, strconv.Itoa(i+1)), "."), item)
			}
		case n.multiline():
			sum := sha256.Sum256([]byte(n.text))
			all = append(all, leaf{path, fmt.Sprintf("(%d lines, %x)", strings.Count(n.text, "\n"), sum[:6])})
		default:
			all = append(all, leaf{cmp.Or(path, "value"), n.flow()})
		}
	}
	if object.IsValid() {
		walk("", nodeOfObject(object, false))
	}
	return all
}

// Describe is a line for people, such as "~ user 21: name: Anna -> Berta".
func Describe(c api.ConfigChange) string {
	var parts []string
	for _, f := range c.Fields {
		text := f.New
		if c.Action == api.ConfigUpdate {
			text = cmp.Or(f.Old, "(default)") + " -> " + cmp.Or(f.New, "(default)")
		}
		parts = append(parts, strings.TrimPrefix(f.Field+" ", "value ")+text)
	}
	sign := map[string]string{api.ConfigAdd: "+", api.ConfigUpdate: "~", api.ConfigRemove: "-"}[c.Action]
	return strings.TrimSuffix(sign+" "+c.Object+": "+strings.Join(parts, ", "), ": ")
}
