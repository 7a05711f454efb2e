// Package lease says for how long a worker process may serve, and when
// somebody else may serve in its place.
//
// A worker process serves only while it holds a lease, which it renews with
// the leading controller. The process counts the lease from the time at which
// it asked ([Holder]); the leader counts it from the time at which the question
// came in, and adds what two clocks can drift apart ([Grantor]). So whenever the leader
// finds a lease over, its process has stopped before.
//
// A leader that is new knows of no leases. A question is granted only after a
// majority has taken a heartbeat that left after the question came in. A member
// that knows of the new leader's term takes no older heartbeat, and says when it
// took the last one ([Grantor.Followed]). Any two majorities have a member in
// common; so, once a majority has said that, no question that an older leader has
// granted or ever will came in later than the newest of those times. Until then
// the election is the bound, since whoever voted had turned away before. What a
// member says is an age on its own clock, counted from when it arrives: the way
// makes the bound later, never earlier. A member that began anew says when; one
// that led, when it last counted itself as a follower. Where two members are a
// majority, the grant itself is that heartbeat for the member that passes it on.
//
// Without a majority there is no leader. Then the standby of a group may extend
// the lease of its server, if it promises not to serve the group itself in the
// meantime ([Promises]).
//
// All times are readings of a clock that also runs while the machine sleeps
// and that nobody sets, as [Now] gives, in ns since an arbitrary start, the same
// for all callers of one machine. Readings of two machines are never compared.
//
// The package holds no sockets, goroutines or timers, and does not decide who
// serves; package failover does. Nothing in it fails: what it does not know
// counts as a lease that still lasts.
package lease

import (
	"sync"
	"sync/atomic"
	"time"
)

// The timings of leases.
const (
	// Length of a lease, from the request of the process that holds it. It
	// exceeds what an election takes, so that a change of leaders stops nobody.
	Length = 800 * time.Millisecond
	// RenewEvery is how often a process asks.
	RenewEvery = 100 * time.Millisecond
	// Drift is how far two clocks can come apart while a lease lasts, and how
	// late a step may be that follows a look at the clock: 1 % and a little.
	Drift = 12 * time.Millisecond
)

// Holder is the lease of a process. The zero value holds none. Its methods may
// be called from any goroutine; Valid costs one atomic read.
type Holder struct {
	ends atomic.Int64 // 0: none
	each sync.Map     // group uint32 to *atomic.Int64, extended by its standby
}

// Granted takes the answer to a request that was made at asked: the lease lasts
// for valid from then on, at most Length. An answer that comes late or twice
// never shortens what is held.
func (h *Holder) Granted(asked, valid time.Duration) { raise(&h.ends, asked+min(valid, Length)) }

// Extended takes a standby's promise not to serve a group for valid from asked
// on, at most Length: the group may be served until then.
func (h *Holder) Extended(group uint32, asked, valid time.Duration) {
	end, _ := h.each.LoadOrStore(group, new(atomic.Int64))
	raise(end.(*atomic.Int64), asked+min(valid, Length))
}

func raise(v *atomic.Int64, to time.Duration) {
	for {
		old := v.Load()
		if int64(to) <= old || v.CompareAndSwap(old, int64(to)) {
			return
		}
	}
}

// Valid reports whether the process holds a lease at now.
func (h *Holder) Valid(now time.Duration) bool { return int64(now) < h.ends.Load() }

// ValidFor reports whether the process may serve a group at now: by its own
// lease, or by a standby's promise.
func (h *Holder) ValidFor(group uint32, now time.Duration) bool {
	if h.Valid(now) {
		return true
	}
	end, ok := h.each.Load(group)
	return ok && int64(now) < end.(*atomic.Int64).Load()
}

// Ends is when the lease of the process ends or has ended, 0 if it never had one.
func (h *Holder) Ends() time.Duration { return time.Duration(h.ends.Load()) }

// Drop gives the lease up, and every extension.
func (h *Holder) Drop() {
	h.ends.Store(0)
	h.each.Clear()
}

// Promises are what a process has promised to the servers whose groups it
// backs up. The zero value has promised nothing. Its methods may be called from
// any goroutine.
type Promises struct {
	mu    sync.Mutex
	until map[uint32]time.Duration
}

// Give promises not to serve a group before now+Length+Drift, and returns for
// how long from the request on the server may count on it. A process that
// serves the group itself must not ask for a promise of itself.
func (p *Promises) Give(group uint32, now time.Duration) (valid time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil {
		p.until = make(map[uint32]time.Duration)
	}
	p.until[group] = max(p.until[group], now+Length+Drift)
	return Length
}

// Bind reports whether a promise keeps this process from serving a group at now.
func (p *Promises) Bind(group uint32, now time.Duration) bool { return now < p.Until(group) }

// Until is when the last promise for a group ends, 0 if there was none.
func (p *Promises) Until(group uint32) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.until[group]
}
