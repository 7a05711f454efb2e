package configure

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// tryRollback returns the trial of the saved configuration. That may have objects which no command
// would store again, such as a group whose last member had left. They do not stop the others.
func (s *System) tryRollback(ctx context.Context) (*trial, error) {
	last, err := s.loadSaved()
	if err != nil {
		return nil, err
	}
	number := 0
	for _, object := range objectsOf(&last.Config) { // by which a problem finds it
		number++
		object.FieldByName("Line").SetInt(int64(number))
	}
	var notes []string
	for left := map[int]bool{}; ; {
		t, err := s.tryFile(ctx, api.ConfigRequest{Config: clone(last.Config), Prune: true, Rollback: true})
		if err != nil {
			return nil, err
		}
		if len(t.result.Problems) == 0 {
			t.describeRollback(last, notes)
			return t, nil
		}
		for _, p := range t.result.Problems {
			if p.Line == 0 {
				return t, nil
			}
			notes = append(notes, fmt.Sprintf("%s cannot return as it was: %s", p.Object, p.Message))
			giveUp(&last.Config, p, t.before, left[p.Line])
			left[p.Line] = true
		}
	}
}

// giveUp takes a problem out of a saved configuration: the one target, or else the object, which
// stays as it is now if that has not been tried.
func giveUp(c *api.Config, p api.ConfigProblem, now *export, tried bool) {
	for _, section := range configtext.Sections() {
		i := 0
		for object := range configtext.Objects(c, section) {
			if i++; lineOf(object) != p.Line {
				continue
			}
			fields, all := configtext.FieldsOf(object.Type()), reflect.ValueOf(c).Elem().Field(section.Index)
			at := slices.IndexFunc(fields, func(f configtext.Field) bool {
				v := object.Field(f.Index)
				return f.Name == p.Field && (f.Phone || f.Name == "overflow" || f.Name == "operator") && v.Kind() == reflect.String && v.String() != f.Reset
			})
			switch current, exists := now.objects[p.Object]; {
			case at >= 0:
				object.Field(fields[at].Index).SetString(fields[at].Reset)
			case exists && !tried:
				object.Set(current)
				object.FieldByName("Line").SetInt(int64(p.Line))
			case all.Kind() == reflect.Pointer:
				all.SetZero()
			default:
				all.Set(reflect.AppendSlice(all.Slice(0, i-1), all.Slice(i, all.Len())))
			}
			return
		}
	}
}

// describeRollback adds what the apply has lost, and says if the plan takes back more or less than the apply.
func (t *trial) describeRollback(last saved, notes []string) {
	t.result.Saved, t.result.Warnings = last.At, append(notes, t.result.Warnings...)
	if len(t.result.Changes) == 0 {
		return
	}
	t.result.Lost = last.Loses
	t.warn(mapped(last.Stays, func(text string) string { return text + " stays as the apply has set it" })...)
	if last.Midway {
		t.warn("this was saved after an apply at another node had been cut off, and has a part of that")
	}
	if last.Pending == nil && fingerprint(t.before.Config, nil) != last.Aim {
		t.warn("the configuration has changed since that apply, and this takes those changes back too")
	}
}
