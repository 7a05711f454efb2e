package reach

import (
	"fmt"
	"slices"

	"bellwether/cscf/hss"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
)

const maxHops = 200

// Hop is one line of the way of a call.
type Hop struct {
	Depth  int // from 0; a hop follows from the last one of the depth before
	When   string
	Target string
	What   string
}

// Explain returns the way of a call to a canonical identity; none if it only rings a user's phones.
// The Caller may also be a number, or "" if it is not known.
func (c Call) Explain(identity string) []Hop {
	if c.Caller != "" && dialplan.UserOf(c.Caller) == "" {
		c.Caller = uriOf(c.Caller, c.Domain)
	}
	hops := c.explain(nil, identity)
	if name := dialplan.UserOf(identity); len(hops) == 0 && c.State.UserServices(identity).Attendant {
		hops = []Hop{{0, "at once", name, "attendant; 'bellwether attendant show " + name + "' has its keys"}}
	}
	return append(hops, c.WhenClosed(identity)...)
}

// WhenClosed returns the hop that a number which is open now has outside its hours, if it has any.
func (c Call) WhenClosed(identity string) []Hop {
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	if e.Hours == nil || IsClosed(e.Hours, c.Now) {
		return nil
	}
	t := c.Closed(identity, e.Hours.Closed)
	return []Hop{{0, "when " + e.Number + " is closed", t.Name, c.describe(t, Step{})}}
}

func (c Call) explain(hops []Hop, identity string) []Hop {
	depth, name := len(c.Diverters), dialplan.UserOf(identity)
	p, ok := c.PlanFor(identity)
	switch at, box := hss.ServicesOf(c.State, identity); {
	case !ok && box.Mailbox() && !c.Member && !c.State.UserServices(identity).Attendant:
		return append(hops, Hop{depth, fmt.Sprintf("when busy, or after %d s", box.RingSeconds), name, "mailbox" + c.IfFull(at)})
	case ok && len(p.Steps) == 0 && p.Event == service.Busy:
		return append(hops, Hop{depth, "do not disturb", name, "busy"})
	case ok && len(p.Steps) == 0:
		return append(hops, Hop{depth, "at once", name, fmt.Sprint("refused with ", p.Status)})
	}
	for i, s := range p.Steps {
		if s.Phones {
			hops = append(hops, Hop{depth, when(p, i), name, c.describePhones(identity) + forTime(s)})
		}
		for _, t := range s.Targets {
			if len(hops) >= maxHops {
				return hops
			}
			if hops = append(hops, Hop{depth, when(p, i), t.Name, c.describe(t, s)}); t.Kind == Internal && c.Usable(t) {
				hops = c.divertedBy(identity, s).explain(hops, t.URI)
			}
		}
	}
	return hops
}

// divertedBy returns the call as the targets of an identity's step get it.
func (c Call) divertedBy(identity string, s Step) Call {
	c.Diverters, c.Member = append(slices.Clone(c.Diverters), identity), c.Member || s.Members
	if e, _ := c.State.Extension(dialplan.UserOf(identity)); s.Members && e.Group != nil {
		c.Groups = append([]string{identity}, c.Groups...)
	}
	return c
}

func when(p Plan, i int) string {
	switch s := p.Steps[i]; {
	case s.On == service.Busy:
		return "when busy"
	case s.On == service.NoAnswer:
		return "without an answer"
	case s.On == service.Unreachable:
		return "when unreachable"
	case s.Reason == TimeOfDay:
		return "closed now"
	case i > 0:
		return "then"
	case p.Event == service.Busy:
		return "do not disturb"
	}
	return "at once"
}

func forTime(s Step) string {
	if s.Ring == 0 {
		return ""
	}
	return fmt.Sprintf(", for %.0f s", s.Ring.Seconds())
}

// IfFull returns the words that follow the name of a mailbox: none unless it is full.
func (c Call) IfFull(mailbox string) string {
	if slices.Contains(c.FullMailboxes, mailbox) {
		return ", which is full"
	}
	return ""
}

func (c Call) describePhones(identity string) string {
	if u, _ := c.State.MMTelOf(identity); u.NoCallWaiting {
		return "phones unless in a call"
	}
	return "phones"
}

func (c Call) describe(t Target, s Step) string {
	e, _ := c.State.Extension(dialplan.UserOf(t.URI))
	switch d := t.Decision; {
	case t.Refusal != "":
		return "skipped: " + t.Refusal
	case d.Status != 0:
		return fmt.Sprintf("refused with %d %s", d.Status, d.Reason)
	case t.Kind == Mailbox && !c.Usable(t):
		return "has no mailbox"
	case !c.Usable(t):
		return "does not exist"
	case t.Kind == Outside:
		return fmt.Sprintf("trunk %s, class %s%s", d.Steps[0].Trunk, d.Class, forTime(s))
	case t.Kind == Mailbox:
		return "mailbox" + c.IfFull(t.URI)
	case DialledMailbox(c.State, t.URI) != "":
		return "mailbox" + c.IfFull(c.Resolve("", DialledMailbox(c.State, t.URI)).URI)
	case c.State.UserServices(t.URI).Attendant:
		return "attendant"
	case dialplan.HasUser(c.State, t.URI):
		return "user" + forTime(s)
	case e.Group != nil, dialplan.IsRouteGroup(c.State, t.URI):
		return "ring group" + forTime(s)
	}
	return "conference room"
}
