package pn

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
)

// If the PNs of caller and callee cannot send each other media, a hub relays it: a PN that takes
// packets from both, and may be one of the two. The callee's PN sends the INVITE to the hub and gets it
// back, and names the hub in its Record-Route. Later requests go there from their sender's PN.

const (
	// transitHeader has a step of a request's way through the hub, and that PN.
	transitHeader = "Bellwether-Transit"
	toHub, atHub  = "to", "at"
	pastHub       = "past"

	hubParameter = ";hub="
)

func transitOf(m *sipmsg.Message) (step string, hub chord.Peer) {
	for value := range m.Named(transitHeader) {
		step, name, _ := strings.Cut(value, " ")
		return step, chord.Peer(name)
	}
	return "", ""
}

func setTransit(m *sipmsg.Message, step string, hub chord.Peer) {
	m.RemoveNamed(transitHeader)
	m.AddNamed(transitHeader, step+" "+string(hub))
}

// hubFor returns the hub for a call from another PN, or "" if it needs none.
func (p *PN) hubFor(caller chord.Peer) chord.Peer {
	switch r, _ := p.ring.Route(caller); {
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

// callerOf returns the PN at which an initial request has entered the ring.
func (p *PN) callerOf(m *sipmsg.Message) chord.Peer {
	t, _ := p.sealer.open(scopeOf(m), top(m, sipmsg.RecordRoute))
	return t.PN
}

// detour makes an initial INVITE for a flow of this PN go to a hub first, if it needs one.
func (p *PN) detour(m *sipmsg.Message, t flowToken) (transaction.Peer, bool) {
	if step, _ := transitOf(m); step != "" || !isInitial(m) {
		return transaction.Peer{}, false
	}
	hub := p.hubFor(p.callerOf(m))
	if hub == "" {
		return transaction.Peer{}, false
	}
	t.PN = p.self
	m.Set(sipmsg.Route, p.entry(scopeOf(m), t, false))
	setTransit(m, atHub, hub)
	return p.peerOf(hub), true
}

// passedHub takes from an INVITE the hub that it has passed, or "".
func passedHub(m *sipmsg.Message) chord.Peer {
	step, hub := transitOf(m)
	if m.RemoveNamed(transitHeader); step != pastHub {
		return ""
	}
	return hub
}

// withHub adds a hub, if there is one, to an entry of Record-Route.
func withHub(entry string, hub chord.Peer) string {
	if hub == "" {
		return entry
	}
	return strings.TrimSuffix(entry, ">") + hubParameter + string(hub) + ">"
}

// followHub sends a request of a dialog to the hub in its route set.
func followHub(m *sipmsg.Message, entries []string) {
	for _, entry := range entries {
		a, _ := sipmsg.ParseNameAddr(entry)
		_, name, _ := strings.Cut(a.URI, hubParameter)
		if name, _, _ = strings.Cut(name, ";"); name != "" {
			setTransit(m, toHub, chord.Peer(name))
		}
	}
}

// transit takes a request to its hub, or through the ALG there. It reports false if the request is to be routed on.
func (p *PN) transit(j *job, m *sipmsg.Message) bool {
	switch step, hub := transitOf(m); step {
	case toHub:
		if _, up := p.ring.Route(hub); !up && hub != p.self { // it is down, or the phone has made it up
			m.RemoveNamed(transitHeader)
			return false
		}
		next := m.Clone()
		setTransit(next, atHub, hub)
		p.forward(j, m, [][]transaction.Target{{{Message: next, To: p.peerOf(hub)}}})
		return true
	case atHub:
		status := p.passAtHub(j, m)
		p.refuseMedia(j, status)
		return status != 0
	}
	return false
}

func (p *PN) passAtHub(j *job, m *sipmsg.Message) (refusal int) {
	m.RemoveNamed(transitHeader)
	if callee, ok := p.flowOf(m); ok && isInitial(m) && j.r != nil {
		caller := p.callerOf(m)
		source, nat := p.sourceOf(caller)
		if !nat {
			p.lan.note(source, p.cfg.Public)
		}
		e := alg.Edge{
			ID: edgeID(callee.PN, callee.Remote, callee.Conn), Transit: true, Policy: state.RelayAlways,
			Flow: sipmsg.Flow{Remote: netip.AddrPortFrom(source, 0)}, User: string(caller), NAT: nat, Emergency: isEmergency(m),
		}
		if source, nat := p.sourceOf(callee.PN); nat {
			e.CoreNAT = source
		}
		setTransit(m, pastHub, p.self)
		j.media.transit = &crossing{e, alg.FromAccess}
		return p.invite(j, m, *j.media.transit)
	}
	for _, from := range []alg.Direction{alg.FromAccess, alg.FromCore} {
		if id := p.alg.EdgeOf(m, from, true); id != 0 && m.ToTag() != "" {
			j.media.transit = &crossing{alg.Edge{ID: id, Transit: true}, from}
			return p.alg.Pass(p.layer, m, from, j.media.transit.Edge)
		}
	}
	return 0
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
