package transport

import (
	"net"
	"net/netip"
	"sync"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// maxOutsiders bounds lan.outsiders. One more replaces any, until its next request.
const maxOutsiders = 4096

// LAN tells who is on the inner side of a PN's 1:1 NAT, whose router may do no hairpinning. It is
// safe for concurrent use.
type LAN struct {
	local, public netip.Addr
	subnet        netip.Prefix // of the interface

	mu        sync.Mutex
	outsiders map[netip.Addr]bool       // private addresses that reach the PN at its public one
	mapped    map[netip.Addr]netip.Addr // without a public address: the router's, as a trunk sees it
}

func newLAN(cfg Config) *LAN {
	l := &LAN{local: cfg.SIP.Addr(), public: cfg.Public, outsiders: map[netip.Addr]bool{}, mapped: map[netip.Addr]netip.Addr{}}
	addrs, _ := net.InterfaceAddrs() // without them the other rules decide
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr() == l.local {
			l.subnet = prefix
		}
	}
	return l
}

// Has holds for the PN's subnet, and for the private networks that are routed to it. If the public
// address is private too, those are taken to be outside.
func (l *LAN) Has(a netip.Addr) bool {
	if !l.public.IsValid() || a == l.local || l.subnet.Contains(a) {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return a.IsValid() && state.IsPrivate(a) && !state.IsPrivate(l.public) && !l.outsiders[a]
}

// Note records at which address a peer reaches the PN. Any but the PN's two says nothing.
func (l *LAN) Note(peer, reached netip.Addr) {
	if !l.public.IsValid() || !state.IsPrivate(peer) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if reached == l.local {
		delete(l.outsiders, peer)
	} else if reached == l.public && !l.outsiders[peer] {
		for other := range l.outsiders {
			if len(l.outsiders) < maxOutsiders {
				break
			}
			delete(l.outsiders, other)
		}
		l.outsiders[peer] = true
	}
}

// NoteRequest is note for the address to which a phone says that it has sent a request.
func (l *LAN) NoteRequest(m *sipmsg.Message, source netip.Addr) {
	if !l.public.IsValid() || m.ToTag() != "" { // the Route of a dialog is the PN's own choice
		return
	}
	next := m.RequestURI()
	if route, ok := m.TopRoute(); ok {
		next = route.URI
	}
	u, _ := sipmsg.ParseURI(next)
	at, _ := u.HostPort()
	l.Note(source, at.Addr())
}

// NoteResponse learns from a trunk's response at which address the trunk sees the PN (RFC 3581).
func (l *LAN) NoteResponse(m *sipmsg.Message, trunk netip.Addr) {
	via, _ := m.TopVia()
	received, _ := via.Params.Value("received")
	seen, err := netip.ParseAddr(received)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || seen == l.local || seen.Is4() != l.local.Is4() || l.public.IsValid() {
		delete(l.mapped, trunk)
	} else if len(l.mapped) < maxOutsiders || l.mapped[trunk].IsValid() {
		l.mapped[trunk] = seen
	}
}

// MappedFor returns the address of the masquerading router between the PN and a trunk, or zero. A
// provider's calls may come from another of its addresses than its responses.
func (l *LAN) MappedFor(peer netip.Addr) netip.Addr {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen, known := l.mapped[peer]
	for _, other := range l.mapped {
		if !known && peer.IsValid() && !state.IsPrivate(peer) && !state.IsPrivate(other) {
			return other
		}
	}
	return seen
}

// AddressFor returns where a peer reaches the PN over a transport.
func (s *Sockets) AddressFor(t sipmsg.Transport, peer netip.Addr) netip.AddrPort {
	at := s.cfg.reached()
	if peer.IsValid() && !peer.IsUnspecified() && s.LAN.Has(peer) {
		at = s.cfg.SIP
	}
	return s.cfg.at(t, at)
}
