package control

import (
	"net/netip"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
)

// guestWait is the longest wait of a poll at a guest without sessions. A front polls every ALG,
// so that after a failover it need not first find out which have sessions.
const guestWait = 30 * time.Second

// Hosts returns the group that takes guests at each node: its oldest P-CSCF group.
func Hosts(st *state.State) map[string]state.GroupID {
	hosts := map[string]state.GroupID{}
	for g := range st.Groups() {
		if g.Kind != state.PCSCF {
			continue
		}
		if w, _ := st.Worker(g.Home); hosts[w.Node] == 0 {
			hosts[w.Node] = g.ID
		}
	}
	return hosts
}

// source names the sessions of one ALG at one service address.
type source struct {
	group state.GroupID
	host  state.GroupID // see Poll
}

// addGuests adds the ALGs of other nodes, for each address that the node holds.
func (a assignment) addGuests(st *state.State) {
	for home, host := range Hosts(st) {
		if _, held := a.epochs[source{group: host}]; !held {
			continue
		}
		for g := range st.Groups() {
			if g.Kind != state.PCSCF {
				continue
			}
			if w, _ := st.Worker(g.Home); w.Node != home {
				a.epochs[source{g.ID, host}] = g.Epoch
			}
		}
	}
}

// usage is what the followers of a gateway know together.
type usage struct {
	sessions atomic.Int64
	bound    atomic.Pointer[[]netip.AddrPort] // at the last scan
}

// bound is Config.Bound. Guests share the scan that was made for their host, unless it has
// missed a port.
func (f *follower) bound() []netip.AddrPort {
	if f.host == 0 || len(f.unbound) > 0 {
		f.usage.bound.Store(new(f.Bound()))
	}
	if last := f.usage.bound.Load(); last != nil {
		return *last
	}
	return nil
}

// nextIdleWait returns the wait of a poll without sessions. That for a guest begins short, since
// a guest asks for ports when it is polled.
func (f *follower) nextIdleWait() time.Duration {
	if f.host == 0 {
		return idleWait
	}
	return min(max(time.Since(f.active), maxRetry), guestWait)
}
