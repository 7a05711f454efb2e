package pcscf

import (
	"cmp"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// ALG returns the group's application-level gateway.
func (c *CSCF) ALG() *alg.ALG { return c.alg }

// edge names the phone of a binding, which may be nil, to the ALG. All flows of one phone
// are one edge.
func (b *binding) edge(flow sipmsg.Flow) alg.Edge {
	if b == nil {
		return alg.Edge{Flow: flow}
	}
	return alg.Edge{ID: cmp.Or(b.Phone, b.ID), Flow: flow, User: b.AOR, SIM: b.SIM}
}

// behindNAT reports whether the phone's REGISTER named an address other than its source.
func (b *binding) behindNAT() bool {
	return b.HiddenNAT || slices.ContainsFunc(b.Contacts, func(contact string) bool {
		u, _ := sipmsg.ParseURI(contact)
		at, ok := u.HostPort()
		return ok && at.Addr().Unmap() != b.Flow.Remote.Addr().Unmap()
	})
}

// passMedia shows the ALG m, the outgoing form of r. If the ALG refuses, passMedia
// answers r and returns false.
func (c *CSCF) passMedia(r *transaction.Request, m *sipmsg.Message, from alg.Direction, b *binding, flow sipmsg.Flow) bool {
	edge := b.edge(flow)
	if r.Recovered() {
		edge.Policy = state.RelayNever // the previous worker has decided, and stored the session if there is one
	} else if m.Method() == "INVITE" {
		edge.NAT = b.behindNAT()
	}
	if m.Method() == "INVITE" {
		edge.Emergency = from == alg.FromAccess && c.dialsEmergency(m) || from == alg.FromCore && emergency.Marked(r.Message)
	}
	edge.Music = from == alg.FromAccess && alg.MusicAllowed(r.Message)
	switch status := c.passSDP(r.Layer(), m, from, edge); {
	case status == 0 || r.Recovered():
		c.beginBearer(r, m, from, b, edge)
		return true
	case status == 503:
		c.noteRefusal(b.AOR, "the media relay has no free port for its call; widen the setting media.ports")
		if from == alg.FromCore {
			status = 500
		}
		r.Reply(status, alg.ReasonNoPort, nil)
	default:
		c.noteRefusal(b.AOR, "the SDP of its call is malformed, or has no stream that the media relay can carry")
		r.Reply(status, "", nil)
	}
	return false
}

// releaseMedia ends the branch of an initial INVITE in its session, if the P-CSCF itself has answered it.
func (c *CSCF) releaseMedia(r *transaction.Request, from alg.Direction, b *binding) {
	if m := r.Message; r.Finished() && m.Method() == "INVITE" && m.ToTag() == "" {
		c.alg.Abandon(m, from, b.edge(sipmsg.Flow{}))
		if c.bearers != nil {
			c.bearers.Fail(m)
		}
	}
}

// withMoreCodecs returns transaction.Forward.Again for a request to a phone.
func (c *CSCF) withMoreCodecs(r *transaction.Request, b *binding, flow sipmsg.Flow) func(*transaction.Target, *sipmsg.Message) *sipmsg.Message {
	if r.Message.Method() != "INVITE" || r.Message.ToTag() != "" {
		return nil
	}
	return func(t *transaction.Target, refusal *sipmsg.Message) *sipmsg.Message {
		edge := b.edge(flow)
		edge.NAT, edge.Emergency = b.behindNAT(), emergency.Marked(r.Message)
		return c.reofferBearer(r.Layer(), c.alg.Retry(r, t.Message, refusal, alg.OfferOf(r.Message), edge), edge)
	}
}
