package configure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// Store keeps what the last apply at a node has saved. Read fails with fs.ErrNotExist before the first.
type Store interface {
	Read() ([]byte, error)
	Write([]byte) error
}

// applyEntry begins an apply in the audit log. Its target is the node.
const applyEntry = "config apply"

// saved is what a rollback needs.
type saved struct {
	Config api.Config `json:"config"` // not folded
	At     time.Time  `json:"at"`
	Loses  []string   `json:"loses,omitempty"`
	Stays  []string   `json:"stays,omitempty"` // what the apply has added, and no configuration takes away
	// Aim is the fingerprint of the configuration that the apply leads to.
	Aim      string `json:"aim"`
	Complete bool   `json:"complete,omitempty"`
}

func (s *System) readSaved() (last saved, _ error) {
	data, err := s.Saved.Read()
	if err == nil {
		err = json.Unmarshal(data, &last)
	}
	return last, err
}

// loadSaved refuses what an apply at another node has outdated. A ring has no audit log to tell that.
func (s *System) loadSaved(ctx context.Context) (saved, error) {
	if audit, ok := s.Source.(admin.AuditSource); ok {
		log, err := audit.Audit(ctx, time.Time{})
		if err != nil {
			return saved{}, err
		}
		applies := slices.DeleteFunc(log.Entries, func(e api.AuditEntry) bool { return e.What != applyEntry })
		if n := len(applies); n > 0 && applies[n-1].Target != s.Node {
			return saved{}, api.Errorf(api.Conflict, "the last configuration was applied at node %s, which has what it replaced", applies[n-1].Target).Advise("run the command there")
		}
	}
	last, err := s.readSaved()
	if errors.Is(err, fs.ErrNotExist) {
		return last, api.Errorf(api.NotFound, "no configuration has been applied on this machine, so none is saved").Advise("run the command where 'bellwether config apply' ran")
	} else if err != nil {
		return last, api.Errorf(api.Unavailable, "read the saved configuration: %v", err).Advise("apply an export of your own, or restore a backup")
	}
	return last, nil
}

// save stores the configuration before an apply, or notes that the apply is complete. What an apply
// has saved stays while it is repeated to complete it.
func (t *trial) save(ctx context.Context, complete bool) (err error) {
	last, _ := t.sys.readSaved() // one that cannot be read is replaced
	if aim := fingerprint(t.after.Config, nil); !complete && (last.Complete || last.Aim != aim) {
		last = saved{At: time.Now().UTC(), Loses: t.result.Loses, Aim: aim}
		err = t.undo(ctx, &last)
	}
	if last.Complete = complete; err != nil {
		return err
	}
	data, _ := json.Marshal(last) // its types always encode
	if err := t.sys.Saved.Write(data); err != nil {
		return api.Errorf(api.Unavailable, "save the configuration for a rollback: %v", err).Advise("see 'bellwether check'")
	}
	return nil
}

// undo saves the configuration that takes the plan back. Of the fields that stay unless they are
// named, it names those that the plan changes, and no other that users set from their phones.
func (t *trial) undo(ctx context.Context, s *saved) error {
	c, changes := clone(t.before.Config), map[string]api.ConfigChange{}
	for _, change := range t.result.Changes {
		changes[change.Object] = change
		if pn, ok := strings.CutPrefix(change.Object, "PN "); ok && change.Action == api.ConfigAdd { // which pruning leaves
			c.PNs = append(c.PNs, api.ConfigPN{PN: pn})
		}
	}
	for name, object := range objectsOf(&c) {
		change := changes[name]
		for _, f := range configtext.FieldsOf(object.Type()) {
			changed := slices.ContainsFunc(change.Fields, func(c api.FieldChange) bool { return c.Field == f.Name })
			switch v := object.Field(f.Index); {
			case changed && f.Reset != "" && v.IsZero():
				reset(v, f.Reset)
			case changed && f.Kept && v.IsZero():
				s.Stays = append(s.Stays, "the "+f.Name+" of "+name)
			case f.Phone && !changed && change.Action != api.ConfigRemove:
				v.SetZero()
			}
		}
		if change.Action == "" {
			continue
		}
		if err := t.addAudio(ctx, object.Addr().Interface()); err != nil {
			return fmt.Errorf("save the audio of %s: %w", name, err)
		}
	}
	s.Config = c
	return nil
}

func reset(field reflect.Value, word string) {
	switch field.Kind() {
	case reflect.Pointer:
		field.Set(reflect.ValueOf(&api.Secret{None: true}))
	case reflect.Slice:
		field.Set(reflect.ValueOf([]string{}))
	default:
		field.SetString(word)
	}
}

// addAudio gives an exported object the files that it names.
func (t *trial) addAudio(ctx context.Context, object any) (err error) {
	switch o := object.(type) {
	case *api.ConfigAttendant:
		o.Prompts, o.Ended = maps.Clone(o.Prompts), nil
		for name := range o.Prompts {
			if o.Prompts[name], err = ask[[]byte](ctx, t.sys, api.MediaQuery{Op: api.GetPrompt, User: t.long(o.Number), ID: name}); err != nil {
				return err
			}
		}
	case *api.ConfigMailbox:
		if o.Greeting != "" && o.Greeting != api.StockGreeting {
			o.Audio, err = ask[[]byte](ctx, t.sys, api.MediaQuery{Op: api.GetGreeting, User: t.long(o.User)})
		}
	}
	return err
}

// describeRollback adds what the apply has lost, and says if the plan takes back more than the apply.
func (t *trial) describeRollback(last saved) {
	t.result.Saved = last.At
	if len(t.result.Changes) == 0 {
		return
	}
	t.result.Lost = last.Loses
	t.warn(mapped(last.Stays, func(text string) string { return text + " stays as the apply has set it" })...)
	if last.Complete && fingerprint(t.before.Config, nil) != last.Aim {
		t.warn("the configuration has changed since that apply, and this takes those changes back too")
	}
}

// clone returns a copy of a configuration whose objects can be changed.
func clone(c api.Config) api.Config {
	v := reflect.ValueOf(&c).Elem()
	for _, s := range configtext.Sections() {
		if section := v.Field(s.Index); section.Kind() == reflect.Slice && !section.IsNil() {
			section.Set(reflect.AppendSlice(reflect.MakeSlice(section.Type(), 0, section.Len()), section))
		}
	}
	if c.Voicemail != nil {
		c.Voicemail = new(*c.Voicemail)
	}
	return c
}
