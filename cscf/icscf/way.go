package icscf

import (
	"errors"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

var _ transaction.Heir = (*CSCF)(nil)

// Way finds where an INVITE went of which there is only the CANCEL, or the ACK of
// its refusal: another I-CSCF had it, or this one before it was started anew.
func (c *CSCF) Way(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer, send func([]transaction.Target)) bool {
	if g, _ := c.core.State().Group(from.Group); g.Kind != state.SCSCF && !peering.Trusted(c.core.State(), from) {
		return false
	}
	found := func(server state.GroupID) {
		if out, ok := c.toward(m, from, hss.PinnedServer(m, c.core.State(), server)); ok {
			if to, err := c.core.Route(state.SCSCF, out); err == nil {
				send([]transaction.Target{{Message: out, To: to}})
			}
		}
	}
	if from.Group == 0 && originates(m) {
		found(c.originatingServer(m))
		return true
	}
	u, err := sipmsg.ParseURI(c.target(m, from))
	if err != nil {
		return false
	}
	ids := hss.Identities(u)
	if len(ids) == 0 {
		return false
	}
	c.serverOf(l, m, ids, found)
	return true
}

// serverOf finds the S-CSCF of the first of some identities that anybody has.
func (c *CSCF) serverOf(l *transaction.Layer, m *sipmsg.Message, ids []string, found func(state.GroupID)) {
	hss.Await(l.Env().Post,
		func(reply func(hss.LocationInfoAnswer, error)) {
			c.locationInfo(m, ids[0], true, reply)
		},
		func(a hss.LocationInfoAnswer, err error) {
			switch {
			case err == nil:
				found(c.serverFor(ids[0], a.Server))
			case errors.Is(err, hss.ErrUserUnknown) && len(ids) > 1:
				c.serverOf(l, m, ids[1:], found)
			}
		})
}
