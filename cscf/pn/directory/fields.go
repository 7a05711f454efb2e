package directory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"strconv"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// A record that people edit consists of fields, each of which a partition may change on its own.

// fields has the encoded value of each field by its path. The path "" is the record. A record or a
// field that has parts has the value hasParts, and their paths follow its own.
type fields map[string][]byte

var hasParts = []byte{0xa0} // an empty CBOR map

const (
	pathSeparator = "/"
	// marksPath is that of the Internal of services and extensions, which follows from the other fields.
	marksPath = "/t"
	aSecret   = "a secret"
)

// recordKind says how a record is taken apart.
type recordKind struct {
	what    string       // for people; %s is whose it is
	decoded reflect.Type // nil: the record is one field
	inJSON  bool         // else CBOR
	shownAs string       // in place of a value that people are not to see, or cannot read
	derived []string     // the paths of fields that nobody sets by themselves
	// idPath, if not "", marks a record that exists while it has another field than this. Its
	// deletion only clears fields.
	idPath string
	valid  func(value []byte) bool // nil: the fields do not depend on each other
}

var (
	callerKind    = &recordKind{what: "the caller %s", decoded: reflect.TypeFor[state.Caller](), idPath: "/i", derived: []string{"/x"}}
	mmtelKind     = &recordKind{what: "the services of %s", decoded: reflect.TypeFor[state.MMTel](), idPath: "/i", derived: []string{marksPath}}
	extensionKind = &recordKind{what: "the number %s", decoded: reflect.TypeFor[state.Extension](), idPath: "/e", derived: []string{marksPath}, valid: validExtension}
	trunkKind     = &recordKind{what: "the trunk %s", decoded: reflect.TypeFor[storedTrunk](), valid: validTrunk}
	routeKind     = &recordKind{what: "the route %s", decoded: reflect.TypeFor[state.Route]()}
	settingKind   = &recordKind{what: "the setting %s"}
	webhookKind   = &recordKind{what: "the setting %s", shownAs: aSecret}
	optionsKind   = &recordKind{what: "the %s settings", decoded: reflect.TypeFor[options.Options](), inJSON: true, derived: []string{"/changed", "/marks"}}
	locationKind  = &recordKind{what: "the PN %s"}

	// userKinds are by the names of a user's records, without their holder.
	userKinds = map[string]*recordKind{
		passwordName:           {what: "the password of %s", shownAs: aSecret},
		displayNameName:        {what: "the name of %s"},
		siteName:               {what: "the site of %s"},
		mailboxName:            {what: "the mailbox %s", decoded: reflect.TypeFor[voicemail.Settings](), inJSON: true},
		"voicemail/pin":        {what: "the PIN of the mailbox %s", shownAs: aSecret},
		"voicemail/greeting":   {what: "the greeting of the mailbox %s", shownAs: "a recording"},
		"voicemail/addresses":  {what: "the e-mail address list of the mailbox %s"},
		"voicemail/email-only": {what: "the e-mail-only setting of the mailbox %s"},
		voicemail.MembersName:  {what: "the member list of the mailbox %s"},
		"attendant/menu":       {what: "the menu of the attendant %s"},
	}
)

// kindOf returns nil for a record that only programs write, or that has one writer.
func kindOf(key, stored string) *recordKind {
	switch {
	case isUserKey(key):
		name, _ := cutHolder(stored)
		return userKinds[name]
	case strings.HasPrefix(key, callersPrefix):
		return callerKind
	case strings.HasPrefix(key, mmtelPrefix):
		return mmtelKind
	case strings.HasPrefix(key, extensionsPrefix):
		return extensionKind
	case strings.HasPrefix(key, trunkPrefix):
		return trunkKind
	case strings.HasPrefix(key, routesPrefix):
		return routeKind
	case key == dialSettingsKey && stored == "alarms.webhook":
		return webhookKind
	case key == dialSettingsKey:
		return settingKind
	case key == options.Key && stored == kv.OptionsName:
		return optionsKind
	case key == locationsKey:
		return locationKind
	}
	return nil
}

func validExtension(value []byte) bool {
	var e state.Extension
	err := peers.Decoding.Unmarshal(value, &e)
	e.Number = cmp.Or(e.Number, "1") // which the name of its record has
	return err == nil && e.Validate() == nil
}

func validTrunk(value []byte) bool {
	var t storedTrunk
	err := peers.Decoding.Unmarshal(value, &t)
	cmd := state.PutTrunk(t.Trunk)
	return err == nil && cmd.Validate() == nil
}

// split returns the fields of a record's value; none for nil.
func (k *recordKind) split(value []byte) fields {
	f := fields{}
	var members map[string]json.RawMessage
	switch {
	case value == nil:
	case k.inJSON && json.Unmarshal(value, &members) == nil:
		f[""] = hasParts
		for name, member := range members {
			f[pathSeparator+name] = member
		}
	case k.inJSON, k.decoded == nil:
		f[""] = value
	default:
		f.addCBOR("", value)
	}
	if k.idPath != "" {
		delete(f, "")
		delete(f, k.idPath)
	}
	return f
}

func (f fields) addCBOR(path string, value []byte) {
	const majorType, mapType = 0xe0, 0xa0
	var parts map[any]cbor.RawMessage
	if len(value) == 0 || value[0]&majorType != mapType || peers.Decoding.Unmarshal(value, &parts) != nil {
		f[path] = value
		return
	}
	f[path] = hasParts
	for key, part := range parts {
		f.addCBOR(fmt.Sprint(path, pathSeparator, key), part)
	}
}

// join is the inverse of split, for the record of a name.
func (k *recordKind) join(name string, f fields) []byte {
	if k.idPath != "" && len(f) > 0 {
		f = maps.Clone(f)
		id, _ := cutHolder(name)
		f[""] = hasParts
		f[k.idPath], _ = cbor.Marshal(id) // a text always encodes
	}
	switch {
	case k.decoded == nil || !bytes.Equal(f[""], hasParts):
		return f[""]
	case k.inJSON:
		members := map[string]json.RawMessage{}
		for path, value := range f.partsOf("") {
			members[path[len(pathSeparator):]] = value
		}
		value, _ := json.Marshal(members) // they have been decoded
		return value
	}
	return f.joinCBOR("")
}

func (f fields) joinCBOR(path string) []byte {
	if !bytes.Equal(f[path], hasParts) {
		return f[path]
	}
	parts := map[any]cbor.RawMessage{}
	for part := range f.partsOf(path) {
		var key any = part[len(path)+len(pathSeparator):]
		if number, err := strconv.Atoi(key.(string)); err == nil {
			key = number
		}
		parts[key] = f.joinCBOR(part)
	}
	value, _ := deterministic.Marshal(parts) // they have been decoded
	return value
}

func (f fields) partsOf(path string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for part, value := range f {
			if part != "" && parentOf(part) == path && !yield(part, value) {
				return
			}
		}
	}
}

func parentOf(path string) string { return path[:max(0, strings.LastIndex(path, pathSeparator))] }

// hasPlaceFor reports whether the parts that enclose a path exist in a record of a kind.
func (k *recordKind) hasPlaceFor(f fields, path string) bool {
	parent := parentOf(path)
	return path == "" || parent == "" && k.idPath != "" || f[parent] != nil && k.hasPlaceFor(f, parent)
}
