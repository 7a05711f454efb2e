package sms

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/sms/pdu"
)

const cancelled state.SMSOutcome = "cancelled" // by an operator

// Cancel returns the change that ends a waiting message, and the other waiting parts of its text.
func Cancel(st *state.State, m *state.SMS, now time.Time) *state.SMSChange {
	var text []*state.SMS
	for other := range st.QueuedSMS(m.Queue) {
		if other.ID != m.ID && (m.Parts < 2 || other.Parts != m.Parts || other.From != m.From || reference(other) != reference(m)) {
			continue
		}
		if slices.ContainsFunc(text, func(part *state.SMS) bool { return part.Part == other.Part }) { // the reference is used again
			if other.ID > m.ID {
				break
			}
			text = nil
		}
		text = append(text, other)
	}
	return conclude(text, cancelled, now)
}

// reference is common to the parts of a long text.
func reference(m *state.SMS) uint16 {
	d, _ := pdu.ParseDeliver(m.TPDU) // the centre has encoded it
	return d.Part().Reference
}
