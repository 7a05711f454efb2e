package reach

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// The Refusals of a stored target whose user, group, room or attendant has been removed.
const (
	Gone   = "does not exist"   // and the dial plan now reads it as an outside number
	Lapsed = "has a new holder" // whom nobody has named
)

// Stored is Resolve for a target in the services or the ring group of an identity. It means what it
// meant when it was named: an internal one never becomes an outside number or another user.
func (c Call) Stored(identity string, name state.Target) Target {
	return c.held(identity, name, c.marksOf(identity, name))
}

// Closed is Stored for the target of opening hours. A forwarding to the same number may mean another holder.
func (c Call) Closed(identity string, name state.Target) Target {
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	return c.held(identity, name, e.Internal)
}

// Named is Stored for a target that is being named again, and so means its current holder.
func (c Call) Named(identity string, name state.Target) Target {
	return c.internal(identity, name, c.marksOf(identity, name))
}

func (c Call) marksOf(identity string, name state.Target) state.Names {
	if u, _ := c.State.MMTelOf(identity); slices.Contains(u.Targets(), name) {
		return u.Internal
	}
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	return e.Internal
}

func (c Call) held(identity string, name state.Target, marks state.Names) Target {
	t := c.internal(identity, name, marks)
	if len(marks) > 0 && t.Refusal != Gone && marks.Lapsed(string(name), c.State.HolderOf(c.identityOf(t))) {
		t.Refusal = Lapsed
	}
	return t
}

func (c Call) internal(identity string, name state.Target, marks state.Names) Target {
	t := c.Resolve(identity, name)
	// A local number is stored in international form, so these digits were internal, marked or not.
	if t.Kind == Outside && (marks.Marked(t.Name) || dialplan.IsLocalNumber(c.State, t.Name, t.Decision.Number)) {
		return Target{Name: t.Name, URI: t.URI, Refusal: Gone}
	}
	return t
}

// identityOf returns the user, group, room or attendant that a target names, or whose mailbox it
// is. It is "" for a public number that only a route leads to a user.
func (c Call) identityOf(t Target) string {
	user := cmp.Or(t.Decision.Number, t.Name)
	if box := DialledMailbox(c.State, t.URI); box != "" && !strings.HasPrefix(user, "+") {
		user, _ = box.Mailbox()
	}
	return dialplan.Identity(c.State, c.Domain, user)
}

// HolderOf returns the state.TargetHolder of what a target names now. internal says that it is a number of
// the home domain, which could become an outside one.
func (c Call) HolderOf(target string) (h state.Holder, internal bool) {
	identity := c.identityOf(c.Resolve("", state.Target(target)))
	return c.State.TargetHolder(identity), identity != "" && dialplan.IsNumber(target)
}

// HasLapsed reports whether a target with some marks was named for another than its current holder.
func (c Call) HasLapsed(marks state.Names, target state.Target) bool {
	if !marks.Marked(string(target)) {
		return false
	}
	h, _ := c.HolderOf(string(target))
	return marks.Lapsed(string(target), h)
}

// Means returns a test of whether any of some stored targets names the party of an identity.
func (c Call) Means(identity string) func(marks state.Names, targets ...state.Target) bool {
	return func(marks state.Names, targets ...state.Target) bool {
		return slices.ContainsFunc(targets, func(name state.Target) bool {
			if name == "" {
				return false
			}
			named := c.identityOf(c.Resolve("", name))
			return (named == identity || c.sameUser(named, identity)) && !c.HasLapsed(marks, name)
		})
	}
}

// Internal returns the marks of some targets, given those that they have so far. Whoever stores
// targets stores these beside them.
func (c Call) Internal(marked state.Names, targets ...state.Target) state.Names {
	if !c.storesMarks() {
		return nil
	}
	names := make([]string, len(targets))
	for i, target := range targets {
		names[i] = string(target)
	}
	return marked.Mark(names, c.HolderOf)
}

// NameAgain makes some targets in the services of a user, which an edit has just set, mean their
// current holders. Other fields that meant an earlier holder of such a number are cleared, and returned.
func (c Call) NameAgain(u *state.MMTel, edited ...*state.Target) (dropped []state.Target) {
	marks := u.Internal
	for _, field := range []*state.Target{&u.ForwardAlways, &u.ForwardBusy, &u.ForwardNoAnswer, &u.ForwardUnreachable, &u.AlsoRing} {
		target := *field
		if !c.HasLapsed(marks, target) || !slices.ContainsFunc(edited, func(e *state.Target) bool { return *e == target }) {
			continue
		}
		if u.Internal = u.Internal.Unmark(string(target)); !slices.Contains(edited, field) {
			dropped, *field = append(dropped, target), ""
		}
	}
	return dropped
}

// MarkInternal returns the commands that mark the internal targets of records that lack the marks,
// such as those of version 0.2.0, and of the routes in c.State.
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
	var routes []state.Route
	for r := range c.State.Routes() {
		if !r.Incoming {
			break
		}
		if bound := c.State.Bind(*r); !slices.Equal(bound.Holders, r.Holders) {
			routes = append(routes, bound)
		}
	}
	for part := range slices.Chunk(routes, state.MaxRouteChanges) {
		cmds = append(cmds, state.PutRoutes(part...))
	}
	return cmds
}
