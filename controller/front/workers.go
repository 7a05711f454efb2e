package front

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// workers knows the links to worker processes and which groups they host.
type workers struct {
	routes atomic.Pointer[routes]

	mu     sync.Mutex // guards the rest, and the making of routes
	claims map[*link.Conn]claims
	last   uint64
}

// claims are the groups that the worker process of a node says it serves.
type claims struct {
	node  string
	since map[state.GroupID]uint64
}

// routes is an immutable extract of claims, for a state.
type routes struct {
	state  *state.State
	conns  map[state.GroupID]*link.Conn
	groups []state.GroupID // keys of conns, sorted
}

func (w *workers) init() {
	w.claims = make(map[*link.Conn]claims)
	w.routes.Store(&routes{state: state.New()})
}

// Attach adds the link of the worker process of a node, which says that it
// serves groups. What it said before by the same link is replaced. A claim
// counts while the cluster state says that a worker of that node serves the
// group: neither one that lost it nor one that is to get it is sent anything. If
// several links of a node claim a group, the one that came to it last has it. An
// empty node stands for any.
func (f *Front) Attach(c *link.Conn, node string, groups []uint32) {
	f.workers.mu.Lock()
	w := &f.workers
	old, claims := w.claims[c], claims{node: node, since: make(map[state.GroupID]uint64, len(groups))}
	w.last++
	for _, g := range groups {
		claims.since[g] = w.last
		if since, ok := old.since[g]; ok {
			claims.since[g] = since
		}
	}
	w.claims[c] = claims
	f.extract(f.cluster.State())
	f.workers.mu.Unlock()
	f.held.look()
}

// Detach removes a link.
func (f *Front) Detach(c *link.Conn) {
	f.workers.mu.Lock()
	defer f.workers.mu.Unlock()
	if _, ok := f.workers.claims[c]; ok {
		delete(f.workers.claims, c)
		f.extract(f.cluster.State())
	}
}

// routed returns who serves what according to a state.
func (f *Front) routed(st *state.State) *routes {
	r := f.workers.routes.Load()
	if r.state.SameGroups(st) {
		return r
	}
	f.workers.mu.Lock()
	defer f.workers.mu.Unlock()
	if r = f.workers.routes.Load(); r.state.Index() >= st.Index() {
		return r // made meanwhile
	}
	return f.extract(st)
}

// extract makes routes of the newest claim to each group by the node that
// serves it. workers.mu is held.
func (f *Front) extract(st *state.State) *routes {
	w := &f.workers
	old := w.routes.Load()
	if old.state.Index() > st.Index() {
		st = old.state
	}
	r := &routes{state: st.Topology(), conns: make(map[state.GroupID]*link.Conn)}
	newest := make(map[state.GroupID]uint64)
	for c, claims := range w.claims {
		for g, since := range claims.since {
			if since > newest[g] && (claims.node == "" || claims.node == nodeOf(st, g)) {
				newest[g], r.conns[g] = since, c
			}
		}
	}
	r.groups = slices.Sorted(maps.Keys(r.conns))
	w.routes.Store(r)
	for g, c := range r.conns {
		if old.conns[g] != c {
			f.pending.moved(g)
		}
	}
	return r
}

// nodeOf is the node whose worker serves a group, "" if there is none.
func nodeOf(st *state.State, g state.GroupID) string {
	group, _ := st.Group(g)
	w, _ := st.Worker(group.Serving)
	return w.Node
}

// deliver sends a frame from the wire to the worker that serves its group.
func (f *Front) deliver(s *link.SIP) loss {
	g, ok := f.cluster.State().Group(s.To)
	if !ok {
		return loss{lost: true, cause: UnknownGroup}
	}
	s.Epoch = g.Epoch
	l := f.toWorker(s)
	if !l.lost && !l.held {
		f.count.delivered.Add(1)
	}
	return l
}

// PassOn takes a message that reached a group's former worker, as if it had come
// in now. It keeps s.Raw.
func (f *Front) PassOn(s *link.SIP) {
	g, ok := f.cluster.State().Group(s.To)
	if !ok {
		f.count.drop(UnknownGroup)
		return
	}
	if s.From == 0 {
		s.Epoch = g.Epoch
	} else if from, ok := f.cluster.State().Group(s.From); ok {
		s.Epoch = from.Epoch
	}
	if l := f.toWorker(s); l.lost {
		f.count.lose(l)
	}
}

// toWorker sends a frame to the worker process that serves its group, and
// keeps it for a moment if there is none just now.
func (f *Front) toWorker(s *link.SIP) loss {
	st := f.cluster.State()
	c := f.routed(st).conns[s.To]
	if (c == nil || f.held.queues(s.To)) && f.hold(st, s) {
		return loss{held: true}
	}
	l := f.over(c, s)
	if l.lost && l.cause == NotConnected && f.hold(st, s) {
		return loss{held: true}
	}
	return l
}

// over sends a frame over the link of a worker process.
func (f *Front) over(c *link.Conn, s *link.SIP) loss {
	if c == nil {
		return loss{lost: true, cause: NotConnected}
	}
	switch err := c.QueueSIP(s); {
	case err == nil:
		f.batches.flush(c)
		return loss{}
	case errors.Is(err, link.ErrClosed):
		return loss{lost: true, cause: NotConnected}
	}
	return loss{lost: true, cause: LinkFull}
}

// wentOn reports whether a frame for the wire was under way while its sender went on
// with the group in the next epoch. No successor would say it again, and over a
// connection nobody else.
func (f *Front) wentOn(st *state.State, g state.Group, c *link.Conn, s *link.SIP) bool {
	return s.To == 0 && s.Epoch+1 == g.Epoch && c != nil && f.routed(st).conns[g.ID] == c
}

// FromWorker takes a frame of a worker that came over a link, nil for none: for the
// wire (To 0) or for another worker. It keeps nothing of s. Frames of a group's former
// worker, which show a lower epoch than the cluster state, are dropped.
func (f *Front) FromWorker(c *link.Conn, s *link.SIP) {
	st := f.cluster.State()
	g, ok := st.Group(s.From)
	datagram := !s.Flow.Transport.Reliable() && !s.Flow.MixesTransports()
	switch {
	case !f.awake() && (s.To != 0 || datagram): // what is for a connection waits there, see SetSilent
		f.count.drop(StoodStill)
		return
	case !ok:
		f.count.drop(UnknownGroup)
		return
	case s.Epoch < g.Epoch && !f.wentOn(st, g, c, s):
		f.count.drop(StaleEpoch)
		return
	case s.To != 0:
		if l := f.toWorker(s); l.lost {
			f.count.lose(l)
		} else if !l.held {
			f.count.relayed.Add(1)
		}
		return
	}
	f.backlog.Sent(s.Raw, s.Flow)
	if f.vigil.silent.Load() && datagram {
		f.count.drop(Silent)
		return
	}
	l := f.from(st, g, s)
	if l == nil && s.Flow.Transport.Reliable() { // its address went to another node, and the connections with it
		f.undeliverable(s, NoSocket)
		return
	}
	if l == nil {
		f.count.drop(NoSocket)
		return
	}
	if l.reachable(s.Flow.Remote) != nil || len(s.Raw) == 0 || len(s.Raw) > l.carries(s.Flow.Transport) {
		f.count.drop(Unsendable)
		return
	}
	if !f.answerable(s) {
		return
	}
	if s.Flow.MixesTransports() {
		f.toHandset(l, s)
		return
	}
	switch s.Flow.Transport {
	case sipmsg.UDP:
		if !link.Sealed(s.Raw) { // otherwise it is for a worker of another node
			f.capture(sipmsg.UDP, l.addr, s.Flow.Remote, s.Raw)
		}
		f.send(l.toward(s.Flow.Remote), s.Raw, s.Flow.Remote)
	case sipmsg.TCP, sipmsg.TLS, sipmsg.WS, sipmsg.WSS:
		f.pending.answered(s)
		kept := *s
		kept.Raw = bytes.Clone(s.Raw)
		f.toStream(l, &kept)
	default:
		f.count.drop(NoSocket)
	}
}

// from returns the listener whose address a frame for the wire leaves by, nil
// if it is not of this front. A flow without a local address leaves by the
// service address of its group, which the message shows, else by another one of
// the frame's entry, in the address family of the remote one.
func (f *Front) from(st *state.State, g state.Group, s *link.SIP) *listener {
	if s.Flow.Transport.WebSocket() || s.Flow.Protected() {
		return f.places.pEntry(s.Flow.Local.Addr())
	}
	if s.Flow.Local.IsValid() {
		return cmp.Or(f.places.at(entryOf(s.Flow)), f.standing.at(s.Flow.Local))
	}
	is4 := s.Flow.Remote.Addr().Is4()
	w, _ := st.Worker(g.Home)
	home, _ := st.Node(w.Node)
	var any *listener
	for _, l := range f.places.now.Load().entries[s.Entry] {
		switch ip := l.addr.Addr(); {
		case ip.Is4() != is4:
		case ip == home.Service || ip == home.Service6:
			return l
		case any == nil:
			any = l
		}
	}
	return any
}

// What one message may have, in bytes: over UDP what the length fields of IPv4
// and of UDP leave, over TCP what a peer sent and what our hops add to it.
const (
	maxPayload  = 65507
	maxPayload6 = 65527
	maxStreamed = 2 * sipmsg.MaxSize
)

// carries returns how large a message over a transport may be.
func (l *listener) carries(t sipmsg.Transport) int {
	switch {
	case t != sipmsg.UDP:
		return maxStreamed
	case l.addr.Addr().Is4():
		return maxPayload
	}
	return maxPayload6
}
