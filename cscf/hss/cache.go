package hss

import (
	"sync"

	"bellwether/controller/state"
	"bellwether/cscf/hss/ifc"
)

// documents serves every state of the process: its keys are immutable, so no entry is stale.
var documents = cache{limit: 64 << 20}

// cache holds parsed profiles, and evicts random ones above its limit.
type cache struct {
	limit int // estimated bytes

	mu      sync.RWMutex
	entries map[*state.Profile]*ifc.Document
	size    int
}

// get returns the parsed form of a profile, which must not be changed.
func (c *cache) get(p *state.Profile) *ifc.Document {
	c.mu.RLock()
	d := c.entries[p]
	c.mu.RUnlock()
	if d != nil {
		return d
	}
	d, err := ifc.Parse([]byte(p.XML))
	if err != nil { // PutDocument stores only what parses
		d = &ifc.Document{Profiles: make([]ifc.Profile, 1)}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if first := c.entries[p]; first != nil {
		return first
	}
	c.size += len(p.XML) + d.Size()
	for key, old := range c.entries {
		if c.size <= c.limit {
			break
		}
		delete(c.entries, key)
		c.size -= len(key.XML) + old.Size()
	}
	if c.entries == nil {
		c.entries = map[*state.Profile]*ifc.Document{}
	}
	c.entries[p] = d
	return d
}
