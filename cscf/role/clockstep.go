package role

import (
	"time"

	"bellwether/ha"
)

// StepSince returns how far the wall clock is ahead of the one that wrote a record: that of
// another node, or this one before a step. expires is what the writer gave the store, by the
// times in the record's value. Shifted by the result, those keep their distance from now.
func StepSince(r ha.Record, expires time.Time) ClockStep {
	const rounding = time.Second // of stored times
	step := r.Expires.Sub(expires)
	if r.Expires.IsZero() || expires.IsZero() || step.Abs() <= rounding {
		return 0
	}
	return ClockStep(step)
}
