package scscf

import (
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// A P-CSCF knows a binding by its identities, and keeps it after the user's removal. It also
// enforces the binding's Service-Route, so that route says whose registration a request is of.

func holderOf(p hss.Profile) uint64 {
	return uint64(state.Subscriber{IMPI: p.IMPI, Since: p.Since}.Holder())
}

func (c *CSCF) serviceRoute(p hss.Profile) string {
	return c.route(c.cfg.Sealer.Seal(token.Token{Mode: token.Orig, Group: c.cfg.Group, Binding: holderOf(p)}))
}

// ofFormerHolder reports whether a request has come by the Service-Route of another subscription
// than the registered one. The routes of peers name none, nor do those that version 0.2.0 has stored.
func (c *CSCF) ofFormerHolder(m *sipmsg.Message, registered hss.Profile) bool {
	t, _ := c.token(m)
	return t.Binding != 0 && t.Binding != holderOf(registered)
}
