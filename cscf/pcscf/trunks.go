package pcscf

import (
	"time"

	"bellwether/cscf/ibcf"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

var _ transaction.UserAgent = (*CSCF)(nil)

// StartIBCF adds the border to the trunks, after Load and before the first request.
func (c *CSCF) StartIBCF(env role.Env) {
	env.Log = c.cfg.Log.With("role", "ibcf")
	c.ibcf = ibcf.Start(ibcf.Config{Home: c.home, DNS: c.cfg.DNS, SyncCalls: c.cfg.SyncCalls, EmergencyNumbers: c.cfg.EmergencyNumbers}, env, c.alg)
}

// forIBCF reports whether a request is to or from a trunk. A phone may have a trunk's address.
func (c *CSCF) forIBCF(m *sipmsg.Message, from transaction.Peer) bool {
	return c.ibcf != nil && c.ibcf.Claims(m, from) && (from.Group != 0 || !c.table.known(from.Flow, time.Now()))
}

// StraySuccess implements transaction.UserAgent.
func (c *CSCF) StraySuccess(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if c.ibcf != nil {
		c.ibcf.StraySuccess(l, m, from)
	}
}

// Joined implements transaction.Joiner.
func (c *CSCF) Joined(m *sipmsg.Message, from transaction.Peer) func(func(*transaction.Layer)) {
	if c.ibcf == nil {
		return nil
	}
	return c.ibcf.Joined(m, from)
}

// hasEmergencyRoute reports whether an emergency call can leave by a trunk: it has a route, and
// its caller may be a subscriber.
func (c *CSCF) hasEmergencyRoute(r *transaction.Request) bool {
	st, m := c.core.State(), r.Message
	claim := c.home.Claim(st, m)
	if m.Method() != "INVITE" || len(dialplan.Outgoing(st, c.cfg.Domain, claim.User(), c.home.Target(st, m.RequestURI()), "").Steps) == 0 {
		return false
	}
	return c.table.known(r.From.Flow, time.Now()) || !claim.Foreign && !claim.Anonymous
}

// firstTrunk is alg.Config.FirstTrunk.
func (c *CSCF) firstTrunk(user string, invite *sipmsg.Message) string {
	st := c.core.State()
	if d := dialplan.Outgoing(st, c.cfg.Domain, user, c.home.Target(st, invite.RequestURI()), invite.CallID()); len(d.Steps) > 0 {
		return d.Steps[0].Trunk
	}
	return ""
}
