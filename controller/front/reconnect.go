package front

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/front/stale"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

const (
	// pacedAfterOpen is how long all connections to a new listener are paced: phones may
	// redial before their workers have named them.
	pacedAfterOpen = 5 * time.Second
	reconnectBurst = 200
)

// reconnects are the peers that must reconnect, because the cluster has lost their connections.
type reconnects struct {
	added chan struct{} // capacity 1
	pace  *rate.Limiter

	mu      sync.Mutex
	table   stale.Table
	rosters stale.Rosters
}

func (r *reconnects) init() {
	r.added, r.pace = make(chan struct{}, 1), rate.NewLimiter(1, reconnectBurst)
}

func (r *reconnects) expected(from netip.Addr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Expected(from)
}

func (r *reconnects) remove(flow sipmsg.Flow) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.Remove(flow)
}

func (r *reconnects) len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Len()
}

// isStale reports whether a flow is a connection of another node, process or listener.
func (f *Front) isStale(flow sipmsg.Flow) bool {
	if !flow.Transport.Reliable() || flow.Conn == 0 {
		return false
	}
	l := f.places.at(entryOf(flow))
	if flow.Transport.WebSocket() {
		l = f.places.pEntry(flow.Local.Addr())
	}
	return flow.Node != f.node || l == nil || flow.Conn <= l.connsBefore || flow.Conn > f.streams.lastID()
}

func (t *streams) lastID() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

// CheckConnections takes connections that a group has at this node's service addresses. The peers
// of those that the cluster has lost are probed, and expected to reconnect.
func (f *Front) CheckConnections(group state.GroupID, p stale.Priority, flows ...sipmsg.Flow) {
	r, now := &f.reconnects, time.Now()
	for _, flow := range flows {
		if !f.isStale(flow) {
			continue
		}
		flow.Node = strings.Clone(flow.Node) // it outlives the frame's buffer
		r.mu.Lock()
		r.table.Add(stale.Connection{Flow: flow, Group: group}, p, now)
		r.mu.Unlock()
		signal(r.added)
	}
}

// StaleAdded signals that DueProbes has work again.
func (f *Front) StaleAdded() <-chan struct{} { return f.reconnects.added }

// DueProbes returns the stale connections to probe within the next interval, and whether to
// ask again after it.
func (f *Front) DueProbes(interval time.Duration, address func(netip.Addr) stale.Address) (flows []sipmsg.Flow, more bool) {
	r := &f.reconnects
	budget := int(f.guard.ReconnectRate() * interval.Seconds())
	r.mu.Lock()
	flows, expired := r.table.Due(time.Now(), budget, address)
	more = !r.table.Empty()
	r.mu.Unlock()
	for _, c := range expired {
		f.tell(f.gone, c.Group, c.Flow)
	}
	return flows, more
}

// paceAccept delays the next accept. Connections wait in the kernel's backlog, so that none is refused.
func (f *Front) paceAccept() {
	f.reconnects.pace.SetLimit(rate.Limit(f.guard.ReconnectRate()))
	_ = f.reconnects.pace.Wait(f.ctx) // it fails when the front closes
}

// StreamPorts returns the TCP ports at which the front listens at an address, sorted.
func (f *Front) StreamPorts(a netip.Addr) (ports []uint16) {
	for _, l := range f.places.now.Load().local {
		for t := range l.ports {
			if l.addr.Addr() == a {
				ports = append(ports, f.address(l, t).Port())
			}
		}
	}
	slices.Sort(ports)
	return ports
}

// ConnectedPhones counts the connections of registered phones to some service addresses.
func (f *Front) ConnectedPhones(addresses ...netip.Addr) int {
	return len(f.boundStreams(addresses, time.Now()))
}

func (f *Front) boundStreams(addresses []netip.Addr, now time.Time) (streams []*stream) {
	f.streams.mu.Lock()
	defer f.streams.mu.Unlock()
	for _, s := range f.streams.byID {
		if s.set == 0 && slices.Contains(addresses, s.at.addr.Addr()) && s.bound.Load() > millis(now) {
			streams = append(streams, s)
		}
	}
	return streams
}
