package relay

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"bellwether/media/stream/udp"
)

var cores = udp.Processors()

// shard is the part of a gateway that runs on one core: a loop, and the lock of its sessions.
// Sessions that are chained have the same shard.
type shard struct {
	gateway *Gateway

	// Guarded by Gateway.control.
	loop     *udp.Loop // nil before the first session
	sessions int

	mu                          sync.Mutex
	packets, dropped, offloaded uint64
	buf                         [udp.MaxDatagram]byte // for encryption
	report                      [udp.MaxDatagram]byte // for the RTCP of a splice
	own                         [udp.MaxDatagram]byte // for the packet of a player
	playing                     []*side
	ticking                     bool
	leaseChecked                time.Time // Config.Lease lasts at least until then
}

// leaseCheck is the longest time between two calls of Config.Lease, which can also shorten.
const leaseCheck = 100 * time.Millisecond

// leased reports whether the shard may send. mu is held.
func (sh *shard) leased(now time.Time) bool {
	lease := sh.gateway.config.Lease
	if lease == nil || now.Before(sh.leaseChecked) {
		return true
	}
	left := lease()
	sh.leaseChecked = now.Add(min(left, leaseCheck))
	return left > 0
}

// lock locks the call's shard, and returns it.
func (c *call) lock() *shard {
	for {
		sh := c.shard.Load()
		if sh.mu.Lock(); sh == c.shard.Load() {
			return sh
		}
		sh.mu.Unlock() // the call has moved
	}
}

func (sh *shard) unlock() { sh.mu.Unlock() }

// shard returns the side's shard, which is locked.
func (s *side) shard() *shard { return s.call.shard.Load() }

// with calls f under the lock of a session, and reports whether that exists.
func (g *Gateway) with(id string, f func(*call)) bool {
	g.mu.RLock()
	c := g.calls[id]
	g.mu.RUnlock()
	if c == nil {
		return false
	}
	defer c.lock().unlock()
	if !c.deleted {
		f(c)
	}
	return !c.deleted
}

// SessionsByLoop returns the number of sessions on each core's loop.
func (g *Gateway) SessionsByLoop() (sessions []int) {
	g.control.Lock()
	defer g.control.Unlock()
	for _, sh := range g.shards {
		sessions = append(sessions, sh.sessions)
	}
	return sessions
}

// The functions below need Gateway.control.

// shardFor returns the shard for a new session: that of a session which it names, or else the emptiest.
func (g *Gateway) shardFor(specs []spec) *shard {
	for i := range specs {
		if p := g.ports[specs[i].Remote]; p != nil {
			return p.call.shard.Load()
		}
	}
	return slices.MinFunc(g.shards, func(a, b *shard) int { return cmp.Compare(a.sessions, b.sessions) })
}

// gather moves the sessions that specs name to the call's shard, as when a transfer joins two calls.
func (c *call) gather(specs []spec) {
	to := c.shard.Load()
	for i := range specs {
		if p := c.gateway.ports[specs[i].Remote]; p != nil && p.call.shard.Load() != to {
			from := p.call.lock()
			to.mu.Lock()
			p.call.move(from, to)
			to.unlock()
			from.unlock()
		}
	}
}

// move moves a session and those that are chained to it. Both shards are locked.
func (c *call) move(from, to *shard) {
	if !c.shard.CompareAndSwap(from, to) {
		return
	}
	from.sessions--
	to.sessions++
	for _, p := range c.ports {
		_ = p.socket.MoveTo(to.loop) // else the old loop reads it, under the new lock
	}
	from.playing = slices.DeleteFunc(from.playing, func(s *side) bool { return s.call == c })
	for _, s := range c.sides {
		if s.player.listed {
			to.startPlaying(s)
		}
		if s.chained != nil {
			s.chained.call.move(from, to)
		}
	}
}
