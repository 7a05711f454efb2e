package alg

import (
	"net/netip"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/codec"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// A session is placed once, at its initial INVITE, from what the ALG knows already. Where no
// other host fits, it stays at the ALG's own address.

// place chooses the host of a new session: the other party's relay, or else for a trunk the least
// busy one. So it does for a phone whose own address has no port left.
func (a *ALG) place(g *leg, m *sipmsg.Message, e Edge) {
	if len(a.hosts) == 1 || e.Pinned || e.Emergency {
		return
	}
	st, full := a.cfg.State(), a.isFull()
	spreads := g.Trunk != "" || full
	named := e.callersRelay
	if g.Caller == access {
		if named = a.pinnedRelay(st, g, m); !spreads && !named.IsValid() {
			return
		}
	}
	parsed, _ := sdp.Parse(string(sdp.Body(m)), session.MaxStreams) // malformed SDP has no streams
	if g.Caller == core && len(parsed.Sections) > 0 {
		named = g.relayIn(st, parsed)
	}
	if named == g.Local[core] && !full || !named.IsValid() && !spreads {
		return
	}
	var best *host
	if !full && a.own.polled() && inService(st, a.cfg.Group) {
		best = a.own
	}
	layout := layoutOf(st)
	for _, h := range a.hosts {
		joins := named.IsValid() && h.site.Local(named) == named
		relieves := spreads && (best == nil || h.load() < best.load()) && inService(st, h.group)
		if h == a.own || !joins && !relieves || !a.fits(h, g, st, layout, len(parsed.Sections)) {
			continue
		}
		if best = h; joins {
			break
		}
	}
	if best != nil && best != a.own {
		g.Host, g.Gateway = best.group, best.gateway
		g.Local, g.Public = g.addressesAt(best)
	}
}

// pinnedRelay returns the address at which a pinned trunk is going to relay a phone's call, or
// zero. Such a trunk cannot join its caller.
func (a *ALG) pinnedRelay(st *state.State, g *leg, m *sipmsg.Message) netip.Addr {
	if g.Trunk != "" || a.cfg.FirstTrunk == nil || len(st.Trunks()) == 0 {
		return netip.Addr{}
	}
	t, ok := st.Trunk(a.cfg.FirstTrunk(g.User, m))
	if !ok || t.SpreadMedia || !expectsRelay(st, t) {
		return netip.Addr{}
	}
	ibcf, _ := st.TrunkGroup()
	return groupSite{ibcf.ID, a.cfg.State}.Local(g.Local[core])
}

// expectsRelay predicts ALG.relays for a trunk whose caller is relayed.
func expectsRelay(st *state.State, t *state.Trunk) bool {
	public := func(at netip.AddrPort) bool { return !state.IsPrivate(at.Addr()) }
	return t.SRTP || t.Relay == state.RelayAlways || t.Relay == state.RelayNAT && slices.ContainsFunc(st.TrunkAddresses(t.Name), public)
}

// relayIn returns the service address of the relay that SDP names, or zero.
func (g *leg) relayIn(st *state.State, parsed sdp.Description) netip.Addr {
	for _, s := range describe(parsed) {
		if st.IsServiceAddr(s.RTP.Addr()) && g.Ports.Contains(s.RTP.Port()) {
			return s.RTP.Addr()
		}
	}
	return netip.Addr{}
}

// inService reports whether the node of a group holds its own address, and is meant to keep it.
func inService(st *state.State, g state.GroupID) bool {
	node := st.HomeNode(g)
	return st.Holder(node) == node && !retires(st, g)
}

func retires(st *state.State, g state.GroupID) bool {
	return st.Draining(g) || st.Leaving(st.HomeNode(g))
}

// fits reports whether a host can do all for a session that the own address can.
func (a *ALG) fits(h *host, g *leg, st *state.State, l layout, streams int) bool {
	if !h.polled() || retires(st, h.group) {
		return false
	}
	if a.borrow(h, st, l); len(h.borrowed.spare) < max(streams, 1)+keptSpare {
		return false
	}
	if g.AMR && !h.amr || !h.canTranscode() && a.own.canTranscode() {
		return false
	}
	local, public := g.addressesAt(h)
	return local != g.Local && alike(local[access], g.Local[access]) && alike(local[core], g.Local[core]) && alike(public, g.Public)
}

func (h *host) canTranscode() bool { return !h.codecsDown && h.hasCodecTime() }

func (h *host) hasCodecTime() bool {
	_, left := h.codecs.Balance()
	return left >= codec.Cost(codecs.Opus)
}

// addressesAt returns leg.Local and leg.Public at another host.
func (g *leg) addressesAt(h *host) (local [2]netip.Addr, public netip.Addr) {
	for side, own := range g.Local {
		local[side] = h.site.Local(own)
	}
	return local, h.site.Public(access, local[access], g.Peer.Addr().Unmap())
}

// alike reports whether who reaches one address is taken to reach the other.
func alike(a, b netip.Addr) bool {
	return a.BitLen() == b.BitLen() && state.IsPrivate(a) == state.IsPrivate(b) && a.IsLoopback() == b.IsLoopback()
}
