package ibcf

import (
	"time"

	"bellwether/cscf/role"
	"bellwether/ha"
)

// rebase converts the times of a loaded call to this node's clock.
func (c *call) rebase(r ha.Record) {
	if r.Expires.IsZero() {
		return
	}
	step := role.StepSince(r, c.Expires.Add(linger))
	c.Expires, c.Deadline = r.Expires.Add(-linger), step.Shift(c.Deadline) // the first has a monotonic reading
	for _, millis := range []*int64{&c.Answered, &c.Refresh} {
		if *millis != 0 {
			*millis += time.Duration(step).Milliseconds()
		}
	}
}
