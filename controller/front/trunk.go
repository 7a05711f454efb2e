package front

import (
	"net/netip"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

const (
	// maxKeptFrom is how many connections of one address are kept as a trunk's. All trunks
	// together get an eighth of the table. Further connections count as a stranger's.
	maxKeptFrom = 32
	keptShare   = 8

	dialLogEvery = time.Minute // for each address
)

// ofTrunk reports whether a flow has a trunk's address. A WebSocket does not count: any web page
// can make a browser at that address open one.
func (f *Front) ofTrunk(flow sipmsg.Flow) bool {
	return home.FromTrunk(f.cluster.State(), flow)
}

// limitPasswords applies the limits of a stranger to a request from a trunk's address that could
// try a password, and reports whether the message in hand is let in.
func (r *receiver) limitPasswords() bool {
	if !r.from.Trunk || !r.msg.IsRequest() {
		return true
	}
	_, forProxy := r.msg.Value(sipmsg.ProxyAuthorization)
	_, forServer := r.msg.Value(sipmsg.Authorization)
	if !forProxy && !forServer && r.msg.Method() != "REGISTER" {
		return true
	}
	r.from.Trunk = false
	return r.guard.Admit(r.from, r.now).Passes()
}

// keep sets whether a connection is a trunk's, which is neither evicted nor closed when idle. One
// that is no longer kept becomes unbound at the next lapse.
func (t *streams) keep(s *stream, trunk bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	source := unit(s.remote.Addr())
	switch {
	case !trunk || t.byID[s.id] != s || s.dialled && t.byAddr[s.addr()] != s:
		t.release(s)
	case !s.kept.Load() && t.keptFrom[source] < maxKeptFrom && t.kept < t.Connections/keptShare:
		s.kept.Store(true)
		t.kept++
		t.keptFrom[source]++
		t.unlink(s)
	}
}

// release undoes keep, with mu held.
func (t *streams) release(s *stream) {
	if s.kept.Swap(false) {
		t.kept--
		decrease(t.keptFrom, unit(s.remote.Addr()))
	}
}

// dialFailed reports why a connection to a trunk could not be opened.
func (f *Front) dialFailed(s *stream, cause error) {
	if s.over() || !f.ofTrunk(s.flow()) {
		return
	}
	if f.dialLog.due(s.remote, time.Now()) {
		f.log.Warn("connect to a trunk", "transport", s.transport.String(), "remote", s.remote, "err", cause)
	}
}

// dialLog limits the log of failed dials to one line for each address and period.
type dialLog struct {
	mu     sync.Mutex
	since  time.Time
	logged map[netip.AddrPort]bool
}

func (l *dialLog) due(remote netip.AddrPort, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) >= dialLogEvery {
		l.since, l.logged = now, make(map[netip.AddrPort]bool)
	}
	if l.logged[remote] || len(l.logged) >= state.MaxTrunkAddresses {
		return false
	}
	l.logged[remote] = true
	return true
}
