package ibcf

import (
	"cmp"
	"strings"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// The S-CSCF or the PN writes the call records. The IBCF tells it what only the trunk's leg knows.

// incomingNumbers reads a trunk's INVITE, in which the dial plan has found the number dialled.
func incomingNumbers(m *sipmsg.Message, dialled string) cdr.Numbers {
	from, to := callingUser(m), userOf(m.RequestURI())
	if anonymous(m) {
		from = cdr.Withheld
	}
	in := func(h sipmsg.Header) string { return userOf(firstAddress(m, h).URI) }
	for _, user := range []string{to, in(sipmsg.PCalledPartyID), in(sipmsg.To), in(sipmsg.PPreferredIdentity)} {
		if digits := strings.TrimLeft(user, "+0"); digits != "" && strings.HasSuffix(dialled, digits) {
			to = user
			break
		}
	}
	return cdr.NewNumbers(from, to, cmp.Or(dialled, to))
}

// outgoingNumbers reads our INVITE to a trunk.
func outgoingNumbers(m *sipmsg.Message, a attempt) cdr.Numbers {
	from := cmp.Or(a.CallerID, userOf(firstAddress(m, sipmsg.From).URI))
	if anonymous(m) {
		from = cdr.Withheld
	}
	return cdr.NewNumbers(from, a.Number, "")
}

// addRecordData completes a message of enterCore.
func (b *IBCF) addRecordData(c *call, m *sipmsg.Message) {
	transfer := m.IsRequest() && c.Status/100 == 2
	if m.IsRequest() {
		private.SetLeg(m, c.Leg)
	}
	if c.Numbers.AddTo(m, transfer); transfer {
		b.alg.AddQuality(m, c.CallID, b.channelEdge(c))
	}
}

// withQuality edits our own response to a BYE, so that a transferor's record has the figures so far.
func (b *IBCF) withQuality(c *call, in *leg) func(*sipmsg.Message) {
	return func(resp *sipmsg.Message) {
		if in.Trunk == "" {
			b.alg.AddQuality(resp, c.CallID, b.channelEdge(c))
		}
	}
}
