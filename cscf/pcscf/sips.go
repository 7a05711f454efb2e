package pcscf

import (
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// needsTLS reports whether a request from the core may reach a phone only over TLS:
// the caller asked for a sips URI, or the contact or the dialog's route is one
// (RFC 3261 §26.2.2).
func needsTLS(m *sipmsg.Message) bool {
	v, _ := m.Value(sipmsg.PCalledPartyID)
	called, _ := sipmsg.ParseNameAddr(v)
	return m.Secure() || sipmsg.IsSIPS(called.URI)
}

// statusNoTLS stands for the refusal of a sips request for a phone without a TLS flow.
const statusNoTLS = -480

// refuseSIPS answers such a request (RFC 5630 §5.3).
func (c *CSCF) refuseSIPS(r *transaction.Request) {
	r.Reply(480, "", func(resp *sipmsg.Message) { resp.Add(sipmsg.Warning, "380 "+c.cfg.Domain+` "SIPS Not Allowed"`) })
}
