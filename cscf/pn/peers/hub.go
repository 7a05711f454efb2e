package peers

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

// The links between PNs tell which of them can send each other media; see pn/transit.go.

// HubFor returns the hub for a call from the PN of a route, or "" if it needs none.
func (p *Peers) HubFor(caller chord.Peer, r overlay.Route) chord.Peer {
	switch {
	case r.Via != "":
		supers, _, _ := p.Ring.Members()
		return cmp.Or(bestHub(p.Ring.Between(caller), supers), r.Via)
	case Translated(caller, r.Remote):
		return p.self
	case Translated(p.self, r.Seen):
		return caller
	}
	return ""
}

// bestHub returns the nearest of the PNs that most surely take packets from both sides, or "". The
// one that forwards their link may itself only connect outwards, which no super node does.
func bestHub(routes map[chord.Peer]overlay.Route, supers []chord.Peer) chord.Peer {
	if len(routes) == 0 {
		return ""
	}
	doubt := func(pn chord.Peer) int {
		switch {
		case Translated(pn, routes[pn].Remote):
			return 2
		case slices.Contains(supers, pn):
			return 0
		}
		return 1
	}
	return slices.MinFunc(slices.Collect(maps.Keys(routes)), func(a, b chord.Peer) int {
		return cmp.Or(cmp.Compare(doubt(a), doubt(b)), cmp.Compare(routes[a].RTT, routes[b].RTT))
	})
}

// HostOf returns the address in a PN's name.
func HostOf(pn chord.Peer) netip.Addr {
	at, _ := netip.ParseAddrPort(string(pn))
	return at.Addr()
}

// Translated reports whether a PN's link comes from a NAT that its name does not declare. Links
// within one machine pass none.
func Translated(pn chord.Peer, source netip.Addr) bool {
	return source.IsValid() && !source.IsLoopback() && source != HostOf(pn)
}

// Masqueraded reports whether any PN sees this one behind such a NAT.
func (p *Peers) Masqueraded() bool {
	for _, r := range p.Ring.Routes() {
		if Translated(p.self, r.Seen) {
			return true
		}
	}
	return false
}

// MasqueradedFor reports whether a certain PN does.
func (p *Peers) MasqueradedFor(pn chord.Peer) bool {
	r, _ := p.Ring.Route(pn)
	return Translated(p.self, r.Seen)
}
