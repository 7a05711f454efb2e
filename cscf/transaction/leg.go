package transaction

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// legParam marks the Via of a Target with Leg.
const legParam = "bw-leg"

// BeginsLeg reports whether a Via is that of a Target with Leg.
func BeginsLeg(via sipmsg.Via) bool { return via.Params.Has(legParam) }

// InLeg reports whether a message has such a Via.
func InLeg(m *sipmsg.Message) bool {
	for element := range m.Elements(sipmsg.ViaHeader) {
		if via, _ := sipmsg.ParseVia(element); BeginsLeg(via) {
			return true
		}
	}
	return false
}

// ForkLeg is Fork for a target with Leg, whose responses the role sees as those of the pending
// branches. Its refusal does not count. It is false while there is such a branch, or none at all.
func (r *Request) ForkLeg(t Target) bool {
	t.Leg = true
	return len(r.live) > 0 && !r.live[0].cancelled && !slices.ContainsFunc(r.live, (*branch).isLeg) && r.Fork(t, r.live[0].forward.Response)
}

// PendingLeg returns the request of the branch of ForkLeg, also a predecessor's; nil if none is pending.
func (r *Request) PendingLeg() *sipmsg.Message {
	i := slices.IndexFunc(r.live, (*branch).isLeg)
	if i < 0 {
		return nil
	}
	if b := r.live[i]; b.raw != nil && b.hidden == nil {
		m, _ := sipmsg.Parse(b.raw) // we have written it
		return m
	}
	return r.live[i].target.Message
}

// LegUnanswered reports whether the branch of ForkLeg is pending, and has had no response but 100.
func (r *Request) LegUnanswered() bool {
	return slices.ContainsFunc(r.live, func(b *branch) bool { return b.isLeg() && !b.alerted })
}

func (b *branch) isLeg() bool { return strings.HasSuffix(b.via, legParam) }

// counts reports whether the refusal of a branch that has ended takes part in the decision.
func (r *Request) counts(b *branch) bool {
	return !r.forked || !b.isLeg() || len(r.live)+len(r.finals) == 0
}
