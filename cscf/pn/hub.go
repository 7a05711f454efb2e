package pn

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

// The links between PNs tell which of them can send each other media; see transit.go.

// hubFor returns the hub for a call from the PN of a route, or "" if it needs none.
func (p *PN) hubFor(caller chord.Peer, r overlay.Route) chord.Peer {
	switch {
	case r.Via != "":
		supers, _, _ := p.ring.Members()
		return cmp.Or(bestHub(p.ring.Between(caller), supers), r.Via)
	case translated(caller, r.Remote):
		return p.self
	case translated(p.self, r.Seen):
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
		case translated(pn, routes[pn].Remote):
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

// hostOf returns the address in a PN's name.
func hostOf(pn chord.Peer) netip.Addr {
	at, _ := netip.ParseAddrPort(string(pn))
	return at.Addr()
}

// translated reports whether a PN's link comes from a NAT that its name does not declare. Links
// within one machine pass none.
func translated(pn chord.Peer, source netip.Addr) bool {
	return source.IsValid() && !source.IsLoopback() && source != hostOf(pn)
}

// sourceOf returns the address from which a PN's packets come, and whether that is such a NAT's.
func (p *PN) sourceOf(pn chord.Peer) (source netip.Addr, nat bool) {
	if pn == p.self {
		return p.cfg.SIP.Addr(), false
	}
	if r, _ := p.ring.Route(pn); translated(pn, r.Remote) {
		return r.Remote, true
	}
	return hostOf(pn), false
}

// masqueraded reports whether any PN sees this one behind such a NAT.
func (p *PN) masqueraded() bool {
	for _, r := range p.ring.Routes() {
		if translated(p.self, r.Seen) {
			return true
		}
	}
	return false
}

// masqueradedFor reports whether a certain PN does.
func (p *PN) masqueradedFor(pn chord.Peer) bool {
	r, _ := p.ring.Route(pn)
	return translated(p.self, r.Seen)
}
