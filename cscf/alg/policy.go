package alg

import (
	"bytes"
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	rtpstream "bellwether/media/stream"
)

// relays decides whether an initial INVITE needs a session.
func (a *ALG) relays(m *sipmsg.Message, from Direction, e Edge) bool {
	st := a.cfg.State()
	policy := e.Policy
	if policy == "" {
		policy, _ = st.Setting(state.MediaRelaySetting)
	}
	switch {
	case e.webRTC() || e.SDES:
		return true
	case policy == state.RelayNever:
		return false
	case policy == state.RelayAlways:
		return true
	case bytes.Contains(m.Body(), []byte("\na=fingerprint:")):
		return false // a DTLS server sends nothing first, so the relay could not reach it behind a NAT
	case e.behindNAT(m, from), a.lacksKnownCodec(m, from, e), e.SIM && mayMeetMediaServer(st, m, from):
		return true
	}
	if srtp := srtpSetting(st); srtp == state.SRTPOptional || srtp == state.SRTPWithTLS && e.Flow.Transport == sipmsg.TLS {
		return true
	}
	peer := e.Flow.Remote.Addr().Unmap()
	if a.cfg.Site.Isolates(peer) {
		return true
	}
	offered := firstAddress(m)
	switch {
	case !offered.IsValid() || peer.IsLoopback():
		return false
	case from == access:
		return e.isInner(offered)
	case a.innerSDP.has(e.Flow.Remote):
		return true
	}
	// Some phones hide their NAT in REGISTER, but not in their answer, which comes too late.
	// If the caller is relayed anyway, a second session is the safe choice.
	return !sameFamily(offered, peer) || state.IsPrivate(offered) != state.IsPrivate(peer) || !state.IsPrivate(peer) && st.IsServiceAddr(offered)
}

// mayMeetMediaServer reports whether a phone's call is the media server's, or can end up there. That
// server has no service address, and so a UPF may masquerade the RTP that a handset sends to it. Such
// a source is in neither SIP nor SDP, and must be refused (RFC 7362 §5).
func mayMeetMediaServer(st *state.State, invite *sipmsg.Message, from Direction) bool {
	if from == core {
		return fromMediaServer(invite)
	}
	_, exists := st.VoicemailGroup()
	return exists
}

func srtpSetting(st *state.State) string {
	if value, _ := st.Setting(state.MediaSRTPSetting); value != "" {
		return value
	}
	return state.SRTPEndToEnd
}

func (e Edge) webRTC() bool { return e.Flow.Transport == sipmsg.WS || e.Flow.Transport == sipmsg.WSS }

func (e Edge) behindNAT(m *sipmsg.Message, from Direction) bool {
	if e.NAT || from == core || e.Transit {
		return e.NAT
	}
	via, _ := m.TopVia()
	return via.BehindNAT(e.Flow.Remote.Addr())
}

func sameFamily(a, b netip.Addr) bool { return a.Unmap().Is4() == b.Unmap().Is4() }

// destination returns where a side sends until the gateway has learned a source, given
// an address of m; zero for nowhere. The gateway checks the result against the nodes' ports.
func (g *leg) destination(st *state.State, side Direction, m media, at netip.AddrPort) netip.AddrPort {
	addr, peer := at.Addr(), g.Peer.Addr().Unmap()
	if !addr.IsValid() || addr.IsUnspecified() {
		return netip.AddrPort{}
	}
	switch inner := st.LocalAddr(addr); {
	case side == core && g.CoreNAT.IsValid() && state.IsPrivate(addr):
		addr = g.CoreNAT
	case side == core:
		addr = st.LocalAddr(rtpstream.Remote(at, m.Source).Addr())
	case m.Hairpin && addr == m.RTP.Addr() && at.Port()-m.RTP.Port() <= 1:
		addr = inner
	case st.IsServiceAddr(inner), !sameFamily(inner, peer),
		state.IsPrivate(inner) && g.NAT && g.Trunk == "": // the Via of a trunk with several addresses looks like a NAT
		addr = peer
	default:
		addr = rtpstream.Remote(netip.AddrPortFrom(inner, at.Port()), peer).Addr()
	}
	if local := g.Local[side]; !sameFamily(addr, local) || addr.IsLoopback() && !local.IsLoopback() {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(addr, at.Port())
}
