package reach

import (
	"maps"
	"sync"
	"time"
)

const (
	maxPending = 3
	// pendingLife is longer than Timer C.
	pendingLife = 4 * time.Minute
)

// Pending counts the unanswered calls of one caller that one identity has diverted to trunks. It
// ends a loop through a provider that removes Diversion. The zero value is ready, for many shards.
type Pending struct {
	mu    sync.Mutex
	since map[slot]time.Time
	swept time.Time
}

type slot struct {
	identity, caller string
	n                int
}

// admit counts a call until release, which may be called more than once; false if there are too many.
func (p *Pending) admit(identity, caller string, now time.Time) (release func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since == nil {
		p.since = map[slot]time.Time{}
	}
	if now.Sub(p.swept) > time.Minute {
		maps.DeleteFunc(p.since, func(_ slot, at time.Time) bool { return now.Sub(at) > pendingLife })
		p.swept = now
	}
	for s := (slot{identity, caller, 0}); s.n < maxPending; s.n++ {
		if _, taken := p.since[s]; !taken {
			p.since[s] = now
			return sync.OnceFunc(func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				delete(p.since, s)
			}), true
		}
	}
	return func() {}, false
}
