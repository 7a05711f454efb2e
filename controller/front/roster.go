package front

import (
	"net"
	"net/netip"
	"time"

	"bellwether/controller/front/stale"
	"bellwether/cscf/sipmsg"
)

// Each front tells the others of all its connections, whoever their peers are. The next holder of
// a service address can then have them reset, also when this node has died without a word.

// roster is what the other fronts have yet to hear. It is guarded by streams.mu.
type roster struct {
	opening chan struct{} // capacity 1
	opened  map[uint64]*stream
	closed  []uint64
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// enrol takes a connection that is open now.
func (t *streams) enrol(s *stream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID[s.id] != s {
		return
	}
	if t.roster.opened == nil {
		t.roster.opened = map[uint64]*stream{}
	}
	t.roster.opened[s.id] = s
	signal(t.roster.opening)
}

// remove takes a connection that has ended. That wakes nobody: the probe of a closed one does no harm.
func (r *roster) remove(s *stream) {
	delete(r.opened, s.id)
	if s.announced {
		r.closed = append(r.closed, s.id)
	}
}

// socketFlow is the flow of an open connection, with the local port that its peer sees.
func (s *stream) socketFlow() sipmsg.Flow {
	flow := s.flow()
	if s.dialled {
		flow.Local = netip.AddrPortFrom(flow.Local.Addr(), s.nc.LocalAddr().(*net.TCPAddr).AddrPort().Port())
	}
	return flow
}

// ConnectionOpened signals that AnnounceChange has a new connection.
func (f *Front) ConnectionOpened() <-chan struct{} { return f.streams.roster.opening }

// AnnounceChange returns the connections that have opened and closed since the last call.
func (f *Front) AnnounceChange() stale.Change {
	t := &f.streams
	t.mu.Lock()
	defer t.mu.Unlock()
	change := stale.Change{Closed: t.roster.closed}
	for _, s := range t.roster.opened {
		s.announced = true
		change.Opened = append(change.Opened, s.socketFlow())
	}
	t.roster.opened, t.roster.closed = nil, nil
	return change
}

// Announced returns the sum of all changes so far, for a front that has heard none of them.
func (f *Front) Announced() stale.Change {
	t := &f.streams
	t.mu.Lock()
	defer t.mu.Unlock()
	all := stale.Change{Anew: true}
	for _, s := range t.byID {
		if s.announced {
			all.Opened = append(all.Opened, s.socketFlow())
		}
	}
	return all
}

// NoteChange takes what the front of another node has announced.
func (f *Front) NoteChange(node string, change stale.Change) {
	r, st := &f.reconnects, f.cluster.State()
	r.mu.Lock()
	defer r.mu.Unlock()
	if change.Anew {
		r.rosters.Retain(func(name string) bool {
			_, ok := st.Node(name)
			return ok
		})
	}
	r.rosters.Apply(node, change)
}

// inheritConnections has those probed that other fronts had at an address which has come here.
func (f *Front) inheritConnections(address netip.Addr) {
	r, now := &f.reconnects, time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, flow := range r.rosters.Take(address) {
		r.table.Add(stale.Connection{Flow: flow}, stale.Idle, now)
		signal(r.added)
	}
}
