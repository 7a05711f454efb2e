package pcscf

import (
	"time"

	"bellwether/cscf/role"
)

// ClockStepped implements role.ClockWatcher.
func (c *CSCF) ClockStepped(step role.ClockStep) {
	t := c.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	c.sas.shift(step)
	for id, k := range t.bindings {
		b := t.at(id)
		b.shift(step)
		k.piece, k.due = b.pack(), t.arm(b, k.due)
		if t.bindings[id] = k; step < 0 {
			continue
		}
		// Bind would revive a connection that the phone has closed.
		if t.persist(id, nil); !b.Gone && (c.cfg.Bound == nil || c.cfg.Bound(b.Flow)) {
			c.core.Bind(b.Flow, b.Expires)
		}
	}
}

func (b *binding) shift(step role.ClockStep) {
	b.Expires, b.Since = step.Shift(b.Expires), step.Shift(b.Since)
}

func (s *associations) shift(step role.ClockStep) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.sets {
		if end := step.Shift(time.UnixMilli(a.Until)); step > 0 {
			s.keepUntil(a, end)
		} else {
			a.Until = end.UnixMilli()
			s.arm(a, a.callCheck())
		}
	}
}
