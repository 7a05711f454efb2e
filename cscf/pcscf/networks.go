package pcscf

import (
	"context"
	"slices"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/service"
	registrar "bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Only the P-CSCF knows where a packet comes from, so it judges a user's networks, always by the
// present state. Emergency calls, their callbacks and emergency registrations are exempt.

// admits reports whether the subscriber of a public identity may use a flow.
func (c *CSCF) admits(aor string, flow sipmsg.Flow) bool {
	st := c.core.State()
	impi, _ := st.IMPI(aor)
	return st.Admits(impi, flow.Remote.Addr())
}

// registersOutside reports whether a REGISTER comes from outside the networks of the user whom it
// names. The S-CSCF refuses it after the challenge, so a stranger learns nothing of the user.
func (c *CSCF) registersOutside(m *sipmsg.Message, reg *registration) bool {
	st := c.core.State()
	var impis []string
	if impi, stored := st.IMPI(reg.aor); stored {
		impis = []string{impi}
	} else { // the record of an outside HSS's user outlasts the registration
		impis = []string{hss.ClaimedIMPI("", reg.aor, c.cfg.Domain)}
		for v := range m.Values(sipmsg.Authorization) {
			cred, _ := digest.Parse(v) // the S-CSCF takes none that is malformed
			impis = append(impis, hss.ClaimedIMPI(cred.Username, reg.aor, c.cfg.Domain))
		}
	}
	if !slices.ContainsFunc(impis, func(impi string) bool { return !st.Admits(impi, reg.flow.Remote.Addr()) }) {
		return false
	}
	return len(reg.contacts) == 0 || slices.ContainsFunc(reg.contacts, func(uri string) bool { return !registrar.EmergencyURI(uri) })
}

// refusesOutside answers an initial request from outside the networks of a binding's user, and
// reports whether it has.
func (c *CSCF) refusesOutside(r *transaction.Request, b *binding) bool {
	if c.admits(b.AOR, r.From.Flow) || r.Recovered() || c.dialsEmergency(r.Message) {
		return false
	}
	c.noteRefusal(b.AOR, "%s", registrar.OutsideCause(r.Message.Method(), r.From.Flow.Remote.Addr()))
	c.table.refused.Add(1)
	r.ReplyStateless(403, sipmsg.NetworkNotAllowed, nil)
	return true
}

// isOutside reports whether a binding may get no initial request, because its user's networks have been narrowed.
func (c *CSCF) isOutside(b *binding) bool { return !c.admits(b.AOR, b.Flow) && !b.emergency() }

// unbindOutside answers service.UnbindOutsideQuery. The asker's networks count, since its state may be newer.
func (c *CSCF) unbindOutside(_ context.Context, q service.Confinement) (outside bool, _ error) {
	b := c.table.binding(q.Binding)
	if b == nil {
		return true, nil // this query has ended it before, or nothing reaches the contact anyway
	}
	if q.Networks.Contains(b.Flow.Remote.Addr()) {
		return false, nil
	}
	durable := make(chan error, 1)
	c.table.unbind(q.Binding, func(err error) { durable <- err })
	return true, <-durable
}
