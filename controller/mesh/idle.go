package mesh

import (
	"time"

	"bellwether/controller/machine/cadence"
)

// SmallCluster is the number of nodes up to which every path is checked at the full rate, even
// without traffic.
const SmallCluster = 5

const (
	// idleAfter is how long a path stays in use after its last traffic.
	idleAfter = 10 * time.Second
	// idleTimeout is how long the one ping a second of an idle path may go unanswered.
	idleTimeout = 200 * time.Millisecond
)

// InUse reports traffic with a node, whose path is then checked at the full rate for 10 s.
func (m *Mesh) InUse(node string) {
	if w := m.ways()[node]; w != nil {
		w.use()
	}
}

func (w *way) use() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.choice.usedUntil = w.clock() + idleAfter
	w.setIdle(false)
}

// relaysFor reports whether this node relays a connection to or from a node.
func (m *Mesh) relaysFor(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for cut := range m.carried {
		if cut.One == node || cut.Other == node {
			return true
		}
	}
	return false
}

// mayIdle reports whether the path is direct, is not in use, and answered the last ping.
func (c *choice) mayIdle(now time.Duration) bool {
	limit := doubt
	if c.idle {
		limit = pingAtLeast
	}
	return c.via == "" && now >= c.usedUntil && c.direct.since != 0 && now-c.direct.answered < limit
}

// setIdle starts or ends the idle state. The gaps between an idle path's pings are not silence.
func (c *choice) setIdle(idle bool, now time.Duration) {
	if c.idle {
		c.floor, c.idleUntil = now, now
	}
	c.idle = idle
}

// setIdle is called with mu held.
func (w *way) setIdle(idle bool) {
	switch {
	case idle && !w.choice.idle:
		w.resumed = make(chan struct{})
	case !idle && w.choice.idle:
		close(w.resumed)
		w.resumed = nil
	}
	w.choice.setIdle(idle, w.clock())
}

// next returns the next tick of a period. On an idle path, the tick is at an offset after the
// next ping, and resumed is closed when the path is no longer idle.
func (w *way) next(period, offset time.Duration) (tick <-chan time.Time, resumed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.choice.idle {
		return time.After(time.Until(cadence.Next(time.Now(), pingAtLeast)) + offset), w.resumed
	}
	return cadence.After(period), nil
}
