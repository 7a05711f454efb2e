package pcscf

import (
	"slices"

	"bellwether/cscf/alg"
	"bellwether/cscf/role"
	"bellwether/cscf/rx"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// WithRx returns the P-CSCF's kind with bearers from a PCRF, unless client is nil.
func WithRx(kind role.Kind, client *rx.Client) role.Kind {
	if client == nil {
		return kind
	}
	start := kind.Start
	kind.Serve, kind.Diameter = client.Serve, client.Status
	kind.Start = func(env role.Env) (role.Role, error) {
		r, err := start(env)
		if err == nil {
			r.(*CSCF).StartRx(env, client)
		}
		return r, err
	}
	return kind
}

// StartRx has the calls of handsets get bearers. It is called before the first request.
func (c *CSCF) StartRx(env role.Env, client *rx.Client) {
	env.Log = c.log
	c.bearers = client.Start(env, &c.counters, func(user, why string) { c.noteRefusal(user, "%s", why) })
}

func handsetAt(e alg.Edge) rx.Handset {
	return rx.Handset{ID: e.ID, Addr: e.Flow.Remote.Addr().Unmap().WithZone(""), User: e.User}
}

// passSDP is alg.ALG.Pass. Rx sees the message as the phone does: with the phone's own addresses,
// and the relay's for the far end.
func (c *CSCF) passSDP(l *transaction.Layer, m *sipmsg.Message, from alg.Direction, e alg.Edge) (refusal int) {
	observed := c.bearers != nil && (!m.IsRequest() || m.ToTag() != "")
	if observed && from == alg.FromAccess {
		c.bearers.Observe(l, m, rx.Phone, handsetAt(e))
	}
	if refusal = c.alg.Pass(l, m, from, e); observed && from == alg.FromCore && refusal == 0 {
		c.bearers.Observe(l, m, rx.Far, handsetAt(e))
	}
	return refusal
}

// beginBearer follows the call of an initial INVITE, if its phone is a handset. m is the outgoing form of r.
func (c *CSCF) beginBearer(r *transaction.Request, m *sipmsg.Message, from alg.Direction, b *binding, e alg.Edge) {
	if c.bearers == nil || b == nil || !b.SIM || m.Method() != "INVITE" || m.ToTag() != "" {
		return
	}
	h := handsetAt(e)
	if h.IMPI, _ = c.core.State().IMPI(b.AOR); from == alg.FromAccess {
		c.bearers.Begin(r.Layer(), r.Message, rx.Phone, h)
	} else {
		c.bearers.Begin(r.Layer(), m, rx.Far, h)
	}
}

// reofferBearer takes the second try of an INVITE to a phone, which may be nil, and returns it.
func (c *CSCF) reofferBearer(l *transaction.Layer, m *sipmsg.Message, e alg.Edge) *sipmsg.Message {
	if c.bearers != nil && m != nil {
		c.bearers.Observe(l, m, rx.Far, handsetAt(e))
	}
	return m
}

// registeredForBearers follows an accepted REGISTER, once the table has its result.
func (c *CSCF) registeredForBearers(reg *registration) {
	if c.bearers == nil {
		return
	}
	addr := handsetAt(alg.Edge{Flow: reg.flow}).Addr
	if len(reg.removes) > 0 && !slices.ContainsFunc(c.Lookup(reg.aor), func(b role.Binding) bool { return b.Flow.Remote.Addr() == reg.flow.Remote.Addr() }) {
		c.bearers.Deregistered(reg.aor, addr)
	}
}
