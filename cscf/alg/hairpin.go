package alg

import (
	"net/netip"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/relay/session"
)

// A PBX with direct media joins two of its calls by giving each the SDP of the other. So a trunk
// or a user may name a relay's port, but only one that it was given in another call.

// trunkCall is a call that is not relayed at its trunk.
type trunkCall struct {
	trunk, callID string
	edge          uint64
}

// noteShown notes the ports of the other party's relay in SDP that reaches a trunk unchanged.
func (a *ALG) noteShown(m *sipmsg.Message, e Edge) {
	st := a.cfg.State()
	if !st.IsServiceAddr(firstAddress(m)) || m.Status() >= 300 {
		return
	}
	parsed, _ := sdp.Parse(string(sdp.Body(m)), session.MaxStreams) // malformed SDP has no streams
	var ports []netip.AddrPort
	for _, s := range describe(parsed) {
		if st.IsServiceAddr(s.RTP.Addr()) {
			ports = append(ports, s.RTP)
		}
	}
	a.SetShown(m.CallID(), e, ports)
}

// Shown returns the relay's ports that a trunk was last given in a call. That call has no
// session, so the IBCF stores them.
func (a *ALG) Shown(callID string, e Edge) []netip.AddrPort {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.shown[trunkCall{e.Trunk, callID, e.ID}]
}

// SetShown replaces what Shown returns, until Release.
func (a *ALG) SetShown(callID string, e Edge, ports []netip.AddrPort) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(ports) == 0 {
		delete(a.shown, trunkCall{e.Trunk, callID, e.ID})
	} else {
		a.shown[trunkCall{e.Trunk, strings.Clone(callID), e.ID}] = ports
	}
}

// describeFrom is describe, with what decides whether the addresses take effect.
func (a *ALG) describeFrom(g *leg, d *dialog, parsed sdp.Description, m *sipmsg.Message, from Direction) []media {
	described, source := describe(parsed), sdp.Source(m)
	for i := range described {
		s := &described[i]
		s.Source, s.Hairpin = source, from == access && a.hairpins(g, d, s.RTP)
		if g.HoldOnly && s.Mode.relayed() && s.Kind != session.Audio {
			s.Mode = bypassed
		}
	}
	return described
}

// hairpins reports whether an address is the relay's in another call of the same trunk or user.
func (a *ALG) hairpins(g *leg, d *dialog, at netip.AddrPort) bool {
	if st := a.cfg.State(); at.Port() == 0 || !st.IsServiceAddr(st.LocalAddr(at.Addr())) {
		return false
	}
	if slices.ContainsFunc(d.Agreed[access], func(m media) bool { return m.Hairpin && m.RTP == at }) {
		return true
	}
	for call, ports := range a.shown {
		if call.trunk == g.Trunk && slices.Contains(ports, at) {
			return true
		}
	}
	for _, other := range a.live {
		if other == g || other.Trunk != g.Trunk || other.User != g.User || other.advertised(access) != at.Addr() {
			continue
		}
		for i := range other.Streams {
			if other.port(access, i) == at.Port() {
				return true
			}
		}
	}
	return false
}
