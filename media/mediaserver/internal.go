package mediaserver

import (
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// Menus, the members of mailboxes and the operator are stored with the marks of state.Names.Mark.

// HolderIn returns the state.TargetHolder of a SIP URI, who may have its number as a tel URI.
func HolderIn(st *state.State, domain, aor string) state.Holder {
	if h := st.TargetHolder(aor); h != 0 || aor != "sip:"+dialplan.UserOf(aor)+"@"+domain {
		return h
	}
	return st.TargetHolder(dialplan.Identity(st, domain, dialplan.UserOf(aor)))
}

func (s *Server) holder(aor string) state.Holder {
	if s.cfg.State == nil {
		return 0
	}
	return HolderIn(s.cfg.State(), s.cfg.Domain, aor)
}

func (a Admin) holders(ctx context.Context) func(aor string) state.Holder {
	return func(aor string) state.Holder {
		if a.Holder == nil {
			return 0
		}
		return a.Holder(ctx, aor)
	}
}

func (a Admin) finder(ctx context.Context) attendant.Finder {
	return func(target string) (state.Holder, bool) {
		aor, err := a.Resolve(target)
		if err != nil {
			return 0, false
		}
		return a.holders(ctx)(aor), a.Exists != nil && a.Exists(ctx, aor)
	}
}

func (a Admin) memberMarks(ctx context.Context, before state.Names, members []string) state.Names {
	return before.Mark(members, func(aor string) (state.Holder, bool) { return a.holders(ctx)(aor), false })
}

// problem says why a target with some marks reaches nobody; "" if it does, or was never internal.
func (a Admin) problem(ctx context.Context, marks state.Names, target string) string {
	if !marks.Marked(target) {
		return ""
	}
	switch holder, exists := a.finder(ctx)(target); {
	case marks.Lapsed(target, holder):
		return api.NewHolder
	case holder == 0 && !exists:
		return "does not exist"
	}
	return ""
}

// menuProblems has a sentence for each target of an attendant that has a problem.
func (a Admin) menuProblems(ctx context.Context, number string, at *attendant.Attendant) (all []string) {
	targets, marks := at.MarkedTargets()
	for _, target := range targets {
		if problem := a.problem(ctx, marks, target); problem != "" {
			all = append(all, fmt.Sprintf("the menu of %s names %s, which %s; store the menu again with 'bellwether attendant set'", dialplan.UserOf(number), target, problem))
		}
	}
	return all
}

// mailboxOptions leaves out an internal operator whose number is now an outside one or another user's.
func (s *Server) mailboxOptions() options.Options {
	o := s.cfg.Options()
	if o.Marks.Marked(o.Operator) && (s.outside(o.Operator) || o.Marks.Lapsed(o.Operator, s.holder("sip:"+o.Operator+"@"+s.cfg.Domain))) {
		o.Operator = ""
	}
	return o
}

// AddMarks stores those that the records of a key lack, as those of version 0.2.0 do.
func (a Admin) AddMarks(ctx context.Context, key string, records []kv.Record) error {
	if key == options.Key {
		o := options.Read(records)
		before := o.Marks
		if o.Marks = before.Mark([]string{o.Operator}, a.finder(ctx)); slices.Equal(o.Marks, before) {
			return nil
		}
		return o.Save(ctx, a.Store)
	}
	before := voicemail.MemberMarks(records)
	if marks := a.memberMarks(ctx, before, voicemail.MembersOf(records)); len(marks) > 0 && !slices.Equal(marks, before) {
		if err := a.Store.Put(ctx, key, voicemail.MarksRecord(marks)); err != nil {
			return err
		}
	}
	if attendant.Exists(records) {
		return attendant.AddMarks(ctx, a.Store, key, a.finder(ctx))
	}
	return nil
}

// References implements api.ReferenceSource. It reads every key.
func (a Admin) References(ctx context.Context, user string) ([]api.Reference, error) {
	aor, err := a.Resolve(user)
	if err != nil {
		return nil, err
	}
	holder := a.holders(ctx)(aor)
	isUser := holder != 0 && holder != state.Impersonal
	is := func(target string) bool {
		named, _ := a.Resolve(target) // what cannot be read names nobody
		return named == aor || named != "" && isUser && a.holders(ctx)(named) == holder
	}
	all := []api.Reference{}
	for q := (api.MediaListQuery{Limit: api.MaxPage}); ; {
		var rows [][]api.Reference
		rows, q.After, err = list(ctx, a.Store, q, func(key string, records []kv.Record) (found []api.Reference, _ bool) {
			if slices.ContainsFunc(voicemail.CurrentMembers(records, a.holders(ctx)), is) {
				found = append(found, api.Reference{Kind: api.ReferenceMailbox, Name: dialplan.UserOf(key), Role: "member"})
			}
			if !attendant.Exists(records) {
				return found, found != nil
			}
			if menu, err := attendant.Load(ctx, a.Store, key); err == nil && menu.Names(holder, is) {
				found = append(found, api.Reference{Kind: api.ReferenceAttendant, Name: dialplan.UserOf(key), Role: "target of a key"})
			}
			return found, found != nil
		})
		if all = append(all, slices.Concat(rows...)...); err != nil {
			return nil, err
		} else if q.After == "" {
			break
		}
	}
	o, err := options.Load(ctx, a.Store)
	if is(o.Operator) && !o.Marks.Lapsed(o.Operator, holder) {
		all = append(all, api.Reference{Kind: api.ReferenceSettings, Role: "operator"})
	}
	return all, coded(api.Unavailable, err)
}
