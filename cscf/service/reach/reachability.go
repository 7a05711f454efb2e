package reach

import (
	"cmp"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
)

// Reachability is what a call would meet now, as far as the cluster state tells.
type Reachability struct {
	Rings   bool   // false only if certainly no phone, trunk or menu would get it
	Mailbox string // the URI that calls the mailbox at which it would end, or ""
}

// ReachabilityOf follows the plans of a canonical identity.
func (c Call) ReachabilityOf(identity string) (o Reachability) {
	c.walk(&o, identity)
	return o
}

func (c Call) walk(o *Reachability, identity string) {
	if c.Member && o.Rings { // a member has nothing more to add
		return
	}
	p, planned := c.PlanFor(identity)
	if !planned {
		p = Plan{Identity: identity, Steps: []Step{{Phones: true}}}
		c.endAtMailbox(&p)
	}
	for _, s := range p.Steps {
		o.Rings = o.Rings || s.Phones && c.mayRing(identity)
		for _, t := range s.Targets {
			switch {
			case t.Kind == Internal && t.Refusal == "" && !c.Usable(t):
				o.Rings = o.Rings || c.hasRing()
			case !c.Usable(t):
			case t.Kind == Mailbox:
				o.Mailbox = cmp.Or(o.Mailbox, uriOf(service.OwnMailboxCode+dialplan.UserOf(t.URI), c.Domain))
			case t.Kind == Internal:
				c.divertedBy(identity, s).walk(o, t.URI)
			default:
				o.Rings = true
			}
		}
	}
}

// mayRing is false for a user whom only the cluster serves, and who is not registered.
func (c Call) mayRing(identity string) bool {
	impi, isUser := c.State.PrivateIdentity(identity)
	_, registered := c.State.Assignment(state.SCSCF, impi)
	return !isUser || registered || c.State.External(impi) || c.State.UserServices(identity).Attendant || c.hasRing() ||
		hss.ServesUnregistered(c.State, identity)
}

// hasRing reports whether users may be registered in a ring beside the cluster.
func (c Call) hasRing() bool {
	for g := range c.State.Groups() {
		if g.Kind == state.PN {
			return true
		}
	}
	return false
}
