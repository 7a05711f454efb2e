package reach

import (
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// What follows a call without placing it needs these beside PlanFor.

// WayOf is PlanFor for every identity: without services, its phones ring and its mailbox follows.
func (c Call) WayOf(identity string) Plan {
	p, planned := c.PlanFor(identity)
	if !planned {
		p = Plan{Identity: identity, Steps: []Step{{Phones: true}}}
		c.endAtMailbox(&p)
	}
	return p
}

// After returns the call as the targets of a step of an identity's plan get it.
func (c Call) After(identity string, s Step) Call { return c.divertedBy(identity, s) }

// Serves reports whether a proxy takes this call for a canonical identity, or else refuses it as unknown.
func (c Call) Serves(identity string) bool {
	if dialplan.Exists(c.State, identity) || needsNoRecord(c.State, identity) {
		return true
	}
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	return c.isClosed(e)
}

// Chosen is Stored for a target of an attendant's menu, which has some marks.
func (c Call) Chosen(attendant string, name state.Target, marks state.Names) Target {
	return c.held(attendant, name, marks)
}
