package front

import (
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/machine/cadence"
)

const (
	watchEvery = 50 * time.Millisecond
	// stoodStill is how long the front's own ticker may be late. In less than
	// that no lease runs out.
	stoodStill = 400 * time.Millisecond
)

// vigil is how a front knows that it stood still, because its process or its
// machine did: another node may hold its addresses and serve its groups by then,
// while here wait datagrams of before, and a cluster state of before.
type vigil struct {
	uptime func() time.Duration // the clock of leases

	last   atomic.Int64 // uptime of the last tick
	thawed atomic.Int64 // uptime at which it was found that the front stood still; 0: it goes
	silent atomic.Bool  // nobody lets this node speak for its addresses

	mu   sync.Mutex
	over chan struct{} // closed when one of the two is over, or connections are closed meanwhile; nil while nobody waits
}

// again returns a channel that is closed when it may be worth another look.
func (v *vigil) again() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.over == nil {
		v.over = make(chan struct{})
	}
	return v.over
}

func (v *vigil) look() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.over != nil {
		close(v.over)
		v.over = nil
	}
}

// awake reports whether what is at hand may be used. It is asked after something
// was read and before something is sent.
func (f *Front) awake() bool {
	if f.heard == nil {
		return true
	}
	v := &f.vigil
	if v.thawed.Load() == 0 {
		now := v.uptime()
		if int64(now)-v.last.Load() <= int64(stoodStill) {
			return true
		}
		f.thaw(now)
	}
	return false
}

func (f *Front) thaw(now time.Duration) {
	v := &f.vigil
	last := v.last.Load()
	if v.thawed.CompareAndSwap(0, int64(now)) {
		f.count.stills.Add(1)
		f.log.Warn("process was stalled; dropping queued messages until a leader is reached", "ms", (now - time.Duration(last)).Milliseconds())
	}
}

// watch ticks until Close. It also finds out what a new cluster state changes,
// where no message does.
func (f *Front) watch() {
	v := &f.vigil
	for {
		select {
		case <-f.ctx.Done():
			return
		case <-cadence.After(watchEvery):
		}
		f.routed(f.cluster.State())
		f.expireGrants(time.Now())
		if f.heard == nil {
			continue
		}
		now := f.vigil.uptime()
		if int64(now)-v.last.Load() > int64(stoodStill) {
			f.thaw(now)
		}
		v.last.Store(int64(now))
		if thawed := v.thawed.Load(); thawed != 0 && int64(f.heard()) > thawed {
			v.thawed.Store(0)
			v.look()
			f.log.Info("contact with a leader is restored")
		}
	}
}

// SetSilent makes the front take nothing from the wire and send nothing to it,
// though it keeps its sockets and connections for the moment. Datagrams are lost;
// what comes or is to go over a connection waits, as nobody would repeat it, until
// the front is no longer silent or the connection's address is another node's.
func (f *Front) SetSilent(silent bool) {
	if f.vigil.silent.Swap(silent) && !silent {
		f.vigil.look()
	}
}

// await waits until what a connection brings, or has to send, may be used; false
// if the connection ends first.
func (f *Front) await(s *stream) bool {
	for {
		again := f.vigil.again()
		if s.over() {
			return false
		}
		if _, ok := f.takes(); ok {
			return true
		}
		select {
		case <-again:
		case <-f.ctx.Done():
			return false
		}
	}
}

// takes reports whether what comes from the wire may be handled, else why not.
func (f *Front) takes() (Cause, bool) {
	switch {
	case !f.awake():
		return StoodStill, false
	case f.vigil.silent.Load():
		return Silent, false
	}
	return 0, true
}
