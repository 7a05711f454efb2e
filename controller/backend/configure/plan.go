package configure

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// conclude makes the plan of a trial without problems.
func (t *trial) conclude() {
	after := t.before
	if len(t.steps) > 0 {
		after = t.indexed()
	}
	t.after = after
	t.checkReferences(after)
	changed := t.listChanges(after)
	t.steps = slices.DeleteFunc(t.steps, func(s step) bool { return !s.always && !changed[s.object] && t.revived[s.object] == nil })
	t.result.Missing = slices.Concat(t.waiting, slices.DeleteFunc(slices.Clone(after.missing), t.isWaived))
	worse, others := t.plan.EmergencyChanges(t.ctx, t.earlier)
	t.result.Risks = append(t.truncation(after), worse...)
	t.warn(others...)
	t.result.Warnings = append(t.deadEnds(), t.result.Warnings...)
	t.warnOfDoubts()
	t.result.Basis = fingerprint(t.before.Config, t.result.Changes)
}

// checkReferences refuses those of the file that reach nobody, unless they did so before and are not stored again.
func (t *trial) checkReferences(after *export) {
	known := make(map[problem]bool, len(t.before.problems))
	for _, p := range t.before.problems {
		known[p] = true
	}
	for _, p := range after.problems {
		switch object, named := t.named[p.object]; {
		case known[p] && (!t.tried[p.object] || p.field == "members" && !t.differs(p.object, p.field)): // a group's other steps leave them
		case named && names(object, p.field) && !t.request.Rollback:
			t.fail(p.object, p.field, api.Errorf(api.NotFound, "%s", p.text).Advise("take it out here, or add it to the file"))
		case !known[p]:
			t.warn(strings.TrimSpace(p.object+" "+p.field) + ": " + p.text)
		}
	}
}

// names reports whether an object of the file has a field, which "" always is.
func names(object reflect.Value, field string) bool {
	return !slices.ContainsFunc(configtext.FieldsOf(object.Type()), func(f configtext.Field) bool { return f.Name == field && object.Field(f.Index).IsZero() })
}

// listChanges fills Changes and Extra, and returns the names of the objects that change.
func (t *trial) listChanges(after *export) map[string]bool {
	changed := map[string]bool{}
	t.result.Changes = []api.ConfigChange{}
	list := func(action, name string, fields []api.FieldChange) {
		changed[name], t.result.Changes = true, append(t.result.Changes, api.ConfigChange{Action: action, Object: name, Fields: fields})
	}
	for name, object := range objectsOf(&after.Config) {
		if _, named := t.named[name]; !named && !t.request.Prune && !strings.HasPrefix(name, "PN ") {
			t.result.Extra = append(t.result.Extra, name)
		}
		was, existed := t.before.objects[name]
		var fields []api.FieldChange
		if !existed {
			list(api.ConfigAdd, name, append(configtext.Compare(was, object), t.unseen[name]...))
			continue
		}
		if !same(was, object) {
			fields = configtext.Compare(was, object)
		}
		fields = append(fields, t.renewed(name, object, fields)...)
		for _, f := range fields {
			if f.Old == configtext.Hidden && f.New == "" {
				t.loseSecret(name, f.Field)
			}
		}
		if fields = append(fields, t.unseen[name]...); len(fields) > 0 {
			list(api.ConfigUpdate, name, fields)
		}
	}
	for name, object := range objectsOf(&t.before.Config) {
		if _, stays := after.objects[name]; stays {
			continue
		}
		list(api.ConfigRemove, name, nil)
		for _, f := range configtext.Compare(object, reflect.Value{}) {
			if f.Old == configtext.Hidden {
				t.loseSecret(name, strings.Replace(f.Field, "value", "URL", 1))
			}
		}
	}
	return changed
}

// renewed returns what the removal of a number has ended of an object, and its next holder has again.
func (t *trial) renewed(name string, object reflect.Value, listed []api.FieldChange) []api.FieldChange {
	switch between, stayed := t.pruned.objects[name]; {
	case t.pruned == t.before || same(between, object):
		return nil
	case !stayed:
		return []api.FieldChange{{Field: "holder", Old: "the last", New: "the next"}}
	default:
		return slices.DeleteFunc(configtext.Compare(between, object), func(f api.FieldChange) bool {
			return slices.ContainsFunc(listed, func(other api.FieldChange) bool { return other.Field == f.Field })
		})
	}
}

func same(a, b reflect.Value) bool {
	return a.IsValid() && (a.Addr().Equal(b.Addr()) || reflect.DeepEqual(a.Addr().Interface(), b.Addr().Interface()))
}

// isWaived reports whether the file says that an account has no password.
func (t *trial) isWaived(m api.MissingSecret) bool {
	object, named := t.named[m.Kind+" "+m.Name]
	if !named || t.request.Rollback {
		return false
	}
	trunk, _ := reflect.TypeAssert[api.ConfigTrunk](object)
	return trunk.Password != nil && trunk.Password.None
}

// truncation says what suggests that a file which prunes is not complete.
func (t *trial) truncation(after *export) (risks []string) {
	if !t.request.Prune || t.request.Rollback {
		return nil
	}
	had, has, written := reflect.ValueOf(t.before.Config), reflect.ValueOf(after.Config), reflect.ValueOf(t.request.Config)
	for _, s := range configtext.Sections() {
		if was := had.Field(s.Index); s.Name != "mailboxes" && was.Kind() == reflect.Slice && was.Len() > 0 && written.Field(s.Index).IsNil() && has.Field(s.Index).Len() == 0 {
			risks = append(risks, fmt.Sprintf("the file has no section %s, so all of it is removed; the file may be truncated", s.Name))
		}
	}
	if was, now := len(t.before.Users), len(after.Users); len(risks) == 0 && 2*now < was {
		risks = append(risks, fmt.Sprintf("only %d of %d users stay; the file may be truncated", now, was))
	}
	return risks
}

// fingerprint identifies a configuration with some changes. It leaves out what users set from their
// phones, which a large system sees all the time.
func fingerprint(c api.Config, changes []api.ConfigChange) string {
	hash := sha256.New()
	out := bufio.NewWriter(hash) // a hash never fails
	enc := json.NewEncoder(out)
	for name, object := range objectsOf(&c) {
		_, _ = out.WriteString(name + "\n")
		for _, f := range configtext.FieldsOf(object.Type()) {
			if v := object.Field(f.Index); !f.Phone && !v.IsZero() {
				_, _ = out.WriteString(f.Name)
				_ = enc.Encode(v.Interface())
			}
		}
	}
	_, _ = enc.Encode(changes), out.Flush()
	return hex.EncodeToString(hash.Sum(nil)[:12])
}
