package scscf

import (
	"fmt"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// To the S-CSCF, the IBCF is the P-CSCF of every outside party. A call from a trunk has an
// originating half without a user, which writes the call record.

// leavesCluster applies the dial plan to an initial request of a user. It reports whether the
// request now has the route to the IBCF, which also sends the dial plan's refusals.
func (c *CSCF) leavesCluster(m *sipmsg.Message, user string) bool {
	if m.Method() != "INVITE" {
		return false
	}
	st := c.core.State()
	if local := dialplan.Outgoing(st, c.cfg.Domain, user, m.RequestURI(), m.CallID()).Local; local != "" {
		if local != m.RequestURI() {
			m.SetRequestURI(local)
		}
		return false
	}
	ok := c.routeToIBCF(m)
	if ok {
		m.Set(sipmsg.PServedUser, "<"+user+">")
	}
	return ok
}

// routeToIBCF replaces the Route of a request; false if the cluster has no P-CSCF.
func (c *CSCF) routeToIBCF(m *sipmsg.Message) bool {
	g, ok := c.core.State().TrunkGroup()
	if ok {
		m.Set(sipmsg.Route, "<sip:"+c.cfg.Sealer.Seal(token.Token{Mode: token.Binding, Group: g.ID, Binding: token.Trunks})+"@"+c.cfg.Domain+";lr>")
	}
	return ok
}

// toTrunk sends m, the copy of r with the route to the IBCF. half and impi are those of follow.
func (c *CSCF) toTrunk(r *transaction.Request, m *sipmsg.Message, half, impi string) {
	if follow, done, ok := c.follow(r, m, half, impi); ok {
		c.send(r, m, state.PCSCF, follow, done)
	}
}

func (c *CSCF) sentByIBCF(m *sipmsg.Message) bool {
	t, _ := c.token(m)
	return t.Binding == token.Trunks
}

// fromTrunk routes a call to the target that the IBCF or a media server has chosen. Feature codes and outgoing
// routes do not apply.
func (c *CSCF) fromTrunk(r *transaction.Request) {
	m := r.Message.Clone()
	if steps := reach.StepsOf(m); len(steps) > 0 {
		m.Remove(sipmsg.Route)
		c.hunt(r, m, Originating, c.callOf(m).RoutePlan(dialplan.UserOf(m.RequestURI()), steps))
		return
	}
	popRoute(m)
	c.findReplaced(r, m, nil, func() {
		if !c.toReplaced(r, m, peering.ServedUser(m), Originating, "") {
			c.toChosen(r, m)
		}
	})
}

func (c *CSCF) toChosen(r *transaction.Request, m *sipmsg.Message) {
	if m.RouteUser() != "" {
		c.toTrunk(r, m, Originating, "")
		return
	}
	if c.retarget(m, "", time.Now()); c.transferOut(r, m) {
		return
	}
	follow, done, ok := c.follow(r, m, Originating, "")
	if !ok {
		return
	}
	if call := c.addressedToMailbox(r, m); call != nil {
		call.send(follow, done)
	} else {
		c.send(r, m, state.ICSCF, follow, done)
	}
}

// trunkOf is the trunk that a message came from; "" for none.
func trunkOf(m *sipmsg.Message) string { return text(private.TrunkOf(m).Name) }

// releaseTimeout allows for three retransmissions of a BYE.
const releaseTimeout = 4 * time.Second

// goesToTrunk reports whether a request inside a call whose record is written here is for the outside party.
func (l *dialogs) goesToTrunk(m *sipmsg.Message, leg uint64) bool {
	if len(l.c.core.State().Trunks()) == 0 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, e, _, fromCallee := l.of(m, leg, time.Now())
	return e != nil && e.BillHalf != "" && (fromCallee && e.TrunkIn != "" || !fromCallee && e.TrunkOut != "")
}

// ensureRelease sends a plain BYE straight to the IBCF, unless the returned function sees in time
// that the trunk has accepted the BYE m. A BYE ends the call record, so the provider's call must
// end too, even if the BYE has a wrong Route, too few hops, or a header that the provider refuses.
func (c *CSCF) ensureRelease(l *transaction.Layer, m *sipmsg.Message) responseFunc {
	bye := sipmsg.NewRequest("BYE", "sip:"+c.cfg.Domain)
	number, _ := m.CSeq()
	bye.Add(sipmsg.From, "<sip:"+c.cfg.Domain+">;tag="+m.FromTag())
	bye.Add(sipmsg.To, "<sip:"+c.cfg.Domain+">;tag="+m.ToTag())
	bye.Add(sipmsg.CallID, m.CallID())
	bye.Add(sipmsg.CSeq, fmt.Sprint(number, " BYE"))
	bye.SetBody("", nil)
	stop := l.Env().After(releaseTimeout, func() {
		c.routeToIBCF(bye)
		if to, err := c.next(bye); err == nil {
			l.Send(bye, to, func(int) {})
		}
	})
	return func(_ *transaction.Request, _ *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		if trunkOf(resp) != "" {
			stop()
		}
		return transaction.Pass
	}
}
