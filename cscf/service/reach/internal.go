package reach

import (
	"cmp"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Gone is the Refusal of an internal target that the dial plan now reads as an outside number.
const Gone = "does not exist"

// Stored is Resolve for a target in the services or the extension of an identity. An internal one
// never becomes an outside number, whatever has become of its user, group, room or attendant.
func (c Call) Stored(identity string, name state.Target) Target {
	t := c.Resolve(identity, name)
	if t.Kind != Outside {
		return t
	}
	u, _ := c.State.MMTelOf(identity)
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	// A local number is stored in international form, so these digits were internal, marked or not.
	unmarked := dialplan.IsLocalNumber(c.State, t.Name, t.Decision.Number)
	if unmarked || slices.Contains(u.Internal, t.Name) || slices.Contains(e.Internal, t.Name) {
		return Target{Name: t.Name, URI: t.URI, Refusal: Gone}
	}
	return t
}

// Internal returns those of some targets that are marked as internal, or are numbers of the home
// domain now. Whoever stores targets stores these beside them.
func (c Call) Internal(marked state.Names, targets ...state.Target) state.Names {
	if !c.storesMarks() {
		return nil
	}
	var names []string
	for _, target := range targets {
		if name := string(target); slices.Contains(marked, name) || c.isHomeNumber(target) {
			names = append(names, name)
		}
	}
	return state.NamesOf(names...)
}

// isHomeNumber is false for a name such as alice, which cannot be an outside number, and for a
// public number that only a route leads to a user.
func (c Call) isHomeNumber(target state.Target) bool {
	if _, mailbox := target.Mailbox(); mailbox || !dialplan.IsNumber(string(target)) {
		return false
	}
	return dialplan.Identity(c.State, c.Domain, cmp.Or(c.Resolve("", target).Decision.Number, string(target))) != ""
}

// MarkInternal returns the commands that mark the internal targets of records that lack the marks,
// such as those of version 0.2.0.
func (c Call) MarkInternal(users []state.MMTel, extensions []state.Extension) (cmds []state.Command) {
	for _, base := range users {
		u := base
		if u.Internal = c.Internal(u.Internal, u.Targets()...); !slices.Equal(u.Internal, base.Internal) {
			cmds = append(cmds, u.PutOver(base))
		}
	}
	for _, base := range extensions {
		e := base
		if e.Internal = c.Internal(e.Internal, e.Targets()...); !slices.Equal(e.Internal, base.Internal) {
			cmds = append(cmds, e.PutOver(base))
		}
	}
	return cmds
}
