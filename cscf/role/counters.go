package role

import (
	"maps"
	"sync"
)

// Counters counts events for [Stats.Counters]. The zero value is ready, and safe for
// concurrent use.
type Counters struct {
	mu     sync.Mutex
	counts map[string]uint64
}

// Inc counts one event. The name becomes a metric's label, so it must be a constant.
func (c *Counters) Inc(event string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = make(map[string]uint64)
	}
	c.counts[event]++
}

// Snapshot returns a copy of the counts; nil before the first event.
func (c *Counters) Snapshot() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
