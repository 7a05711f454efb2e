package ibcf

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	maxCalls     = 50_000 // with those that ended in the last 32 s
	maxPerCallID = 32
)

// callTable holds the calls, and counts them by trunk. The zero value is ready.
type callTable struct {
	mu       sync.Mutex
	byCallID map[string][]*call
	size     int
	busy     map[string]int // channels by trunk
	charged  map[string]int // calls by User
}

func (t *callTable) withCallID(callID string) []*call {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byCallID[callID]
}

// add reports whether there was room for a call.
func (t *callTable) add(c *call) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.size >= maxCalls && !c.Emergency || len(t.byCallID[c.CallID]) >= maxPerCallID {
		return false
	}
	if t.byCallID == nil {
		t.byCallID, t.busy, t.charged = make(map[string][]*call), make(map[string]int), make(map[string]int)
	}
	t.byCallID[c.CallID] = append(t.byCallID[c.CallID], c)
	t.size++
	t.busy[c.Channel.Trunk]++
	return true
}

func (t *callTable) remove(c *call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.byCallID[c.CallID]
	i := slices.Index(all, c)
	if i < 0 {
		return
	}
	if t.byCallID[c.CallID] = slices.Delete(all, i, i+1); len(all) == 1 {
		delete(t.byCallID, c.CallID)
	}
	t.size--
	t.discharge(c)
	t.busy[c.Channel.Trunk]--
}

// seize gives a call a channel in place of its last one, unless the trunk has limit other
// calls. A limit of 0 is none.
func (t *callTable) seize(c *call, ch channel, limit int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if limit > 0 && c.Channel.Trunk != ch.Trunk && t.busy[ch.Trunk] >= limit {
		return false
	}
	t.busy[c.Channel.Trunk]--
	t.busy[ch.Trunk]++
	if c.Channel = ch; ch.Trunk == "" {
		t.discharge(c)
	}
	return true
}

// charge counts a call for its User until it ends, unless the user has limit other calls. A limit
// of 0 is none. An emergency call does not count.
func (t *callTable) charge(c *call, limit int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.User == "" || c.Emergency {
		return true
	}
	if c.charged = limit == 0 || t.charged[c.User] < limit; c.charged {
		t.charged[c.User]++
	}
	return c.charged
}

func (t *callTable) discharge(c *call) {
	if !c.charged {
		return
	}
	c.charged = false
	if t.charged[c.User]--; t.charged[c.User] == 0 {
		delete(t.charged, c.User)
	}
}

func (t *callTable) answered(c *call, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.Answered = now.UnixMilli()
}

func (t *callTable) hasAnswered(callID string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.byCallID[callID], func(c *call) bool { return c.Answered != 0 })
}

// eachActive calls fn, with mu held, for each call that has a channel.
func (t *callTable) eachActive(fn func(*call)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, all := range t.byCallID {
		for _, c := range all {
			if c.Channel.Trunk != "" {
				fn(c)
			}
		}
	}
}

func (t *callTable) count(trunk string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.busy[trunk]
}

// uses reports whether a call has a channel to an address of a trunk.
func (t *callTable) uses(trunk string, addr netip.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, all := range t.byCallID {
		if slices.ContainsFunc(all, func(c *call) bool { return c.Channel.Trunk == trunk && c.Channel.Remote.Addr() == addr }) {
			return true
		}
	}
	return false
}

// setTimer replaces the expiry timer of a call.
func (t *callTable) setTimer(c *call, stop func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.stopExpiry != nil {
		c.stopExpiry()
	}
	c.stopExpiry = stop
}

func (t *callTable) stopTimers() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, all := range t.byCallID {
		for _, c := range all {
			if c.stopExpiry != nil {
				c.stopExpiry()
			}
		}
	}
}
