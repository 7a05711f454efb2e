package scscf

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/token"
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
	g, ok := st.TrunkGroup()
	if ok {
		m.Set(sipmsg.Route, "<sip:"+c.cfg.Sealer.Seal(token.Token{Mode: token.Binding, Group: g.ID, Binding: token.Trunks})+"@"+c.cfg.Domain+";lr>")
		m.Set(sipmsg.PServedUser, "<"+user+">")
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

// fromTrunk routes a call to the target that the IBCF has chosen. Feature codes and outgoing
// routes do not apply.
func (c *CSCF) fromTrunk(r *transaction.Request) {
	m := r.Message.Clone()
	if popRoute(m); m.RouteUser() != "" {
		c.toTrunk(r, m, Originating, "")
		return
	}
	c.retarget(m, "", time.Now())
	follow, done, ok := c.follow(r, m, Originating, "")
	if !ok {
		return
	}
	if media := c.serveMedia(r, m, "", directDeposit); media.direct() {
		media.send(follow, done)
	} else {
		c.send(r, m, state.ICSCF, follow, done)
	}
}

// directDeposit decides about a call that is addressed to a mailbox (RFC 4458).
func directDeposit(_ *state.State, m *sipmsg.Message, _, _ string) mediaRoute {
	if u, _ := sipmsg.ParseURI(m.RequestURI()); u.User == "voicemail" && u.Params.Has("target") {
		return mediaRoute{uri: m.RequestURI()}
	}
	return mediaRoute{}
}

// trunkOf is the trunk that a message came from; "" for none.
func trunkOf(m *sipmsg.Message) string {
	for name := range m.Named(sipmsg.TrunkHeader) {
		return text(name)
	}
	return ""
}
