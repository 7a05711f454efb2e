package gateway

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/diameter"
	"bellwether/cscf/report/trace"
)

// traceRequest records a request between a CSCF and the HSS. The result records the
// answer, unless that is nil.
func traceRequest(add func(*trace.Message), st *state.State, cscf, callID string, m *diameter.Message) func(*diameter.Message) {
	user := m.Printable(diameter.PublicIdentity)
	if user == "" {
		if sub, ok := st.Subscription(m.Text(diameter.UserName)); ok {
			user = sub.Identities[0].URI
		}
	}
	record := func(message *diameter.Message) {
		if message == nil {
			return
		}
		t := trace.Message{At: time.Now(), From: cscf, To: trace.HSS, Raw: trace.DiameterMessage(message.String(), user, callID)}
		if fromHSS(m) == message.IsRequest() {
			t.From, t.To = t.To, t.From
		}
		add(&t)
	}
	record(m)
	return record
}
