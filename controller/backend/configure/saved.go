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

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// Store keeps what the last apply at a node has saved. Read fails with fs.ErrNotExist before the first.
type Store interface {
	Read() ([]byte, error)
	Write([]byte) error
}

// saved is what a rollback needs.
type saved struct {
	Config api.Config `json:"config"` // not folded
	At     time.Time  `json:"at"`
	Loses  []string   `json:"loses,omitempty"`
	Stays  []string   `json:"stays,omitempty"` // what the apply has added, and no configuration takes away
	// Aim is the fingerprint of the configuration that the apply leads to.
	Aim string `json:"aim"`
	// Pending has the objects that the apply changes, until it is complete or is taken back.
	Pending map[string]bool `json:"pending,omitempty"`
	Midway  bool            `json:"midway,omitempty"` // an apply at another node had been cut off
}

func (s *System) readSaved() (last saved, _ error) {
	data, err := s.Saved.Read()
	if err == nil {
		err = json.Unmarshal(data, &last)
	}
	return last, err
}

// elsewhere returns the last apply if it was at another node. A PN does not know that.
func (s *System) elsewhere() (LastApply, bool) {
	if s.Cluster == nil {
		return LastApply{}, false
	}
	last := s.Cluster.LastApply()
	return last, last.Node != "" && last.Node != s.Node
}

func (s *System) loadSaved() (saved, error) {
	if other, ok := s.elsewhere(); ok {
		return saved{}, api.Errorf(api.Conflict, "the last configuration was applied at node %s, which has what it replaced", other.Node).Advise("run the command there")
	}
	last, err := s.readSaved()
	if errors.Is(err, fs.ErrNotExist) {
		return last, api.Errorf(api.NotFound, "no configuration has been applied on this machine, so none is saved").Advise("run the command where 'bellwether config apply' ran")
	} else if err != nil {
		return last, api.Errorf(api.Unavailable, "read the saved configuration: %v", err).Advise("apply an export of your own, or restore a backup")
	}
	return last, nil
}

// save stores the configuration before an apply. What an apply has saved stays while it is repeated
// to complete it: with the same aim, and no change of any other object.
func (t *trial) save(ctx context.Context) error {
	last, _ := t.sys.readSaved() // one that cannot be read is replaced
	other, elsewhere := t.sys.elsewhere()
	aim := fingerprint(t.after.Config, nil)
	if elsewhere || last.Aim != aim || slices.ContainsFunc(t.result.Changes, func(c api.ConfigChange) bool { return !last.Pending[withoutTarget(c.Object)] }) {
		last = saved{At: time.Now().UTC(), Loses: t.result.Loses, Aim: aim, Pending: t.affected(), Midway: elsewhere && !other.Complete}
		if err := t.undo(ctx, &last); err != nil {
			return err
		}
	}
	return t.sys.writeSaved(ctx, last)
}

// affected returns the objects that may differ from the file between two steps: also those that name a
// number while nothing has it.
func (t *trial) affected() map[string]bool {
	all := map[string]bool{}
	for name := range t.tried {
		all[withoutTarget(name)] = true
	}
	for _, c := range t.result.Changes {
		all[withoutTarget(c.Object)] = true
	}
	for _, p := range t.pruned.problems {
		all[withoutTarget(p.object)] = true
	}
	for _, r := range t.pruned.ended {
		all[withoutTarget(r.object)] = true
	}
	return all
}

// withoutTarget returns the name of an object, or the part of a route's that stays while its users are removed.
func withoutTarget(name string) string {
	name, _, _ = strings.Cut(name, " to ")
	return name
}

// closeSaved notes that nothing is left to complete.
func (s *System) closeSaved(ctx context.Context) error {
	last, err := s.readSaved()
	if last.Pending = nil; err != nil {
		return err
	}
	return s.writeSaved(ctx, last)
}

func (s *System) writeSaved(ctx context.Context, last saved) error {
	data, _ := json.Marshal(last) // its types always encode
	if err := s.Saved.Write(data); err != nil {
		return api.Errorf(api.Unavailable, "save the configuration for a rollback: %v", err).Advise("see 'bellwether check'")
	}
	if s.Cluster == nil {
		return nil
	}
	return s.Cluster.NoteApply(ctx, LastApply{Node: s.Node, Complete: last.Pending == nil})
}

// undo saves the configuration that takes the plan back. Of the fields that stay unless they are
// named, it names those that the plan changes, and of those that users set from their phones no
// others, except for a number that is removed.
func (t *trial) undo(ctx context.Context, s *saved) error {
	c, changes := clone(t.before.Config), map[string]api.ConfigChange{}
	handedOver := map[string]bool{} // the numbers of the objects that are removed
	for _, change := range t.result.Changes {
		if changes[change.Object] = change; change.Action == api.ConfigRemove {
			_, number, _ := strings.Cut(change.Object, " ")
			handedOver[number] = true
		}
		if pn, ok := strings.CutPrefix(change.Object, "PN "); ok && change.Action == api.ConfigAdd { // which pruning leaves
			c.PNs = append(c.PNs, api.ConfigPN{PN: pn})
		}
	}
	for name, object := range objectsOf(&c) {
		change := changes[name]
		for _, f := range configtext.FieldsOf(object.Type()) {
			changed := slices.ContainsFunc(change.Fields, func(c api.FieldChange) bool { return c.Field == f.Name && c != replaced(f.Name) })
			switch v := object.Field(f.Index); {
			case changed && f.Reset != "" && v.IsZero():
				reset(v, f.Reset)
			case changed && f.Kept && v.IsZero():
				s.Stays = append(s.Stays, "the "+f.Name+" of "+name)
			case f.Phone && !changed && !handedOver[configtext.KeyOf(object)]:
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
