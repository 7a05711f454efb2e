package scscf

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

var _ transaction.Heir = (*CSCF)(nil)

// Way finds where an INVITE went of which there is only the CANCEL, or the ACK of
// its refusal: as long as the contacts of the one who was called are the same,
// with the same forks.
func (c *CSCF) Way(_ *transaction.Layer, m *sipmsg.Message, from transaction.Peer, send func([]transaction.Target)) bool {
	sender, ok := c.core.State().Group(from.Group)
	if !ok {
		return false
	}
	out := m.Clone()
	var to transaction.Peer
	var err error
	switch mode := c.mode(m); {
	case mode == token.Orig && sender.Kind == state.PCSCF:
		out.Remove(sipmsg.Route)
		c.retarget(out, "", time.Now())
		hss.PinServer(out, c.core.State(), c.cfg.Domain)
		to, err = c.core.Route(state.ICSCF, out)
	case mode == token.Dialog && m.Method() == "CANCEL": // an ACK inside a dialog goes its way by itself
		popRoute(out)
		to, err = c.next(out)
	case mode == token.Term && sender.Kind == state.ICSCF:
		u, err := sipmsg.ParseURI(m.RequestURI())
		if err != nil {
			return false
		}
		s, ok := c.users.findCallee(hss.Identities(u), time.Now())
		if !ok {
			return false
		}
		out.Remove(sipmsg.Route)
		if groups, err := c.forks(out, s.contacts); err == nil {
			send(slices.Concat(groups...))
		}
		return true
	default:
		return false
	}
	if err == nil {
		send([]transaction.Target{{Message: out, To: to}})
	}
	return true
}
