package front

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"

	"bellwether/controller/state"
)

// maxPlaces bounds the addresses of the cluster that flows can belong to.
const maxPlaces = 1 << 15

// places are the addresses at which a front listens, which change while it runs,
// and the numbers by which flows know addresses. A number belongs to an address
// before the front listens there, since flows are told when an address moves, in
// no order with the move, and keeps it: what is stale in the table of flows leads
// to a group that serves a phone at that address, or did so.
type places struct {
	sockets int // of an entry; 0: as Config.Sockets says

	now atomic.Pointer[listening]
	ids atomic.Pointer[map[netip.AddrPort]uint16]

	mu   sync.Mutex // held while one of the above changes
	last uint16     // number that was given last
}

// listening is an immutable list of listeners.
type listening struct {
	entries map[byte][]*listener // in the order of Listen
	local   map[netip.AddrPort]*listener
	asked   map[Entry]*listener
}

func (p *places) init(sockets int) {
	p.sockets = sockets
	p.now.Store(&listening{})
	p.ids.Store(&map[netip.AddrPort]uint16{})
}

// at returns the listener at an address, nil if there is none.
func (p *places) at(addr netip.AddrPort) *listener { return p.now.Load().local[addr] }

// entry returns the main listener of a kind, nil if there is none.
func (p *places) entry(kind byte) *listener {
	for _, l := range p.now.Load().entries[kind] {
		return l
	}
	return nil
}

// number returns the number of an address, and gives it one if it has none.
func (p *places) number(addr netip.AddrPort) (uint16, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.give(addr)
}

// give is number with mu held.
func (p *places) give(addr netip.AddrPort) (uint16, bool) {
	ids := *p.ids.Load()
	if id, ok := ids[addr]; ok {
		return id, true
	}
	if len(ids) >= maxPlaces {
		return 0, false
	}
	used := make(map[uint16]bool, len(ids))
	for _, id := range ids {
		used[id] = true
	}
	for p.last++; used[p.last]; p.last++ {
	}
	next := maps.Clone(ids)
	next[addr] = p.last
	p.ids.Store(&next)
	return p.last, true
}

func (p *places) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.now.Load().local {
		l.close()
	}
}

// Entries returns the SIP entries of a node at one of its service addresses.
func Entries(n state.Node, service netip.Addr) []Entry {
	var out []Entry
	for _, k := range state.KindsWith(state.SIPEntry) {
		out = append(out, Entry{Kind: k.Entry(), Addr: netip.AddrPortFrom(service, n.Port(k))})
	}
	return out
}

// place returns the number of a local address of a flow: one of this front, or
// any service address of the cluster.
func (f *Front) place(addr netip.AddrPort) (uint16, bool) {
	if id, ok := (*f.places.ids.Load())[addr]; ok {
		return id, true
	}
	for n := range f.cluster.State().Nodes() {
		if addr.Addr() != n.Service && addr.Addr() != n.Service6 {
			continue
		}
		for _, k := range state.Kinds {
			if k.Is(state.SIPEntry) && n.Port(k) == addr.Port() {
				return f.places.number(addr)
			}
		}
	}
	return 0, false
}

// Listen makes the front listen at entries and nowhere else. Connections at an
// address that goes are reset, so that their phones look for another one at once.
// What cannot be opened is in the error; everything else is done all the same.
// Of addresses of one kind and family the first is the main one.
func (f *Front) Listen(entries []Entry) error {
	p := &f.places
	p.mu.Lock()
	defer p.mu.Unlock()
	if f.ctx.Err() != nil {
		return errors.New("listen: the front is closed")
	}
	old := p.now.Load()
	next := &listening{
		entries: make(map[byte][]*listener), local: make(map[netip.AddrPort]*listener), asked: make(map[Entry]*listener),
	}
	for _, e := range entries {
		if l := old.asked[e]; l != nil {
			next.asked[e], next.local[l.addr] = l, l
		}
	}
	// First what goes, so that its ports are free.
	for e, l := range old.asked {
		if next.asked[e] == nil {
			l.close()
		}
	}
	p.now.Store(next.with(entries))
	for e, l := range old.asked {
		if next.asked[e] == nil {
			f.streams.leave(l)
			f.vigil.look()
		}
	}
	var errs []error
	var opened []*listener
	for _, e := range entries {
		if next.asked[e] != nil {
			continue
		}
		l, err := f.open(e)
		if err != nil {
			errs = append(errs, fmt.Errorf("listen at entry %c: %w", e.Kind, err))
			continue
		}
		next.asked[e], next.local[l.addr] = l, l
		opened = append(opened, l)
	}
	p.now.Store(next.with(entries))
	_ = f.listenESP() // see ListenESP
	for _, l := range opened {
		f.inheritConnections(l.addr.Addr())
		for t, port := range l.ports {
			f.start(func() { f.accept(l, port, t) })
		}
		for _, s := range l.sockets {
			f.start(func() { f.read(s) })
			f.start(s.write)
		}
	}
	return errors.Join(errs...)
}

// with returns a copy of l whose entries are in the order given.
func (l *listening) with(order []Entry) *listening {
	out := &listening{entries: make(map[byte][]*listener), local: maps.Clone(l.local), asked: maps.Clone(l.asked)}
	seen := make(map[*listener]bool)
	for _, e := range order {
		if li := l.asked[e]; li != nil && !seen[li] {
			seen[li] = true
			out.entries[e.Kind] = append(out.entries[e.Kind], li)
		}
	}
	return out
}

// open opens the sockets of an entry. places.mu is held.
func (f *Front) open(e Entry) (*listener, error) {
	kind, _ := state.KindOf(e.Kind)
	if !kind.Is(state.SIPEntry) {
		return nil, fmt.Errorf("no such kind of entry")
	}
	if !e.Addr.IsValid() || e.Addr.Addr().IsUnspecified() {
		return nil, fmt.Errorf("address %s is not one that messages can show", e.Addr)
	}
	sockets := f.places.sockets
	if sockets <= 0 {
		sockets = 1
		if kind.Is(state.Public) {
			sockets = processors
		}
	}
	l, err := f.listen(e, sockets, &f.count)
	if err != nil {
		return nil, err
	}
	id, ok := f.places.give(l.addr)
	if !ok {
		l.close()
		return nil, fmt.Errorf("address %s: too many addresses", l.addr)
	}
	l.id, l.connsBefore = id, f.streams.lastID()
	return l, nil
}

// Addr returns the main address of an entry, the zero value if there is none.
func (f *Front) Addr(kind byte) netip.AddrPort {
	if l := f.places.entry(kind); l != nil {
		return l.addr
	}
	return netip.AddrPort{}
}

// Addrs returns the addresses of an entry, the main one first.
func (f *Front) Addrs(kind byte) []netip.AddrPort {
	var out []netip.AddrPort
	for _, l := range f.places.now.Load().entries[kind] {
		out = append(out, l.addr)
	}
	return out
}

// processors is GOMAXPROCS at startup. The process uses fewer while its load is low.
var processors = runtime.GOMAXPROCS(0)
