package call

import (
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/role"
	"bellwether/ha"
)

// RecordLifetime is the expiry of a call's record in the store, from which Rebase learns its age.
const RecordLifetime = 30 * 24 * time.Hour

// Rebase returns a stored call with its times on this node's clock.
func Rebase(stored ha.Record) []byte {
	var r record
	if cbor.Unmarshal(stored.Value, &r) != nil || r.Saved.IsZero() {
		return stored.Value
	}
	step := role.StepSince(stored, r.Saved.Add(RecordLifetime))
	if step == 0 {
		return stored.Value
	}
	times := []*time.Time{&r.Since, &r.Answer, &r.HungUp, &r.LastLoss}
	if r.Leg != nil {
		times = append(times, &r.Leg.Since, &r.Leg.Doubted)
	}
	for i := range r.Inbox {
		times = append(times, &r.Inbox[i].Sent)
	}
	for _, t := range times {
		*t = step.Shift(*t)
	}
	value, _ := encoding.Marshal(r) // its types always encode
	return value
}
