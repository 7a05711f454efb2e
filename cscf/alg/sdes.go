package alg

import (
	"slices"

	sdes "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// readCrypto reads a=crypto (RFC 4568 §9.1). The first that the gateway supports counts,
// and one without an MKI before any with one.
func (m *media) readCrypto(value string) {
	if m.Suite != "" && m.Keys == nil {
		return
	}
	c := sdes.ParseCrypto(value)
	if !c.Valid() || m.Suite != "" && c.HasMKI() {
		return
	}
	m.CryptoTag, m.Suite, m.Key, m.Keys = c.Tag, c.Suite, c.Keys[0].Master, nil
	if c.HasMKI() {
		m.Keys = c.Keys
	}
}

// hasOnlySDES reports whether audio must be encrypted, and by a key that the gateway can read.
func (m media) hasOnlySDES() bool {
	return m.Mode == forwarded && m.Kind == session.Audio && isSecure(m.Proto) && m.Suite != "" && !m.ZRTP && m.Fingerprint == ""
}

// hasMoved reports whether a stream has another address. A hold by RFC 2543 has none.
func hasMoved(was, now media) bool {
	return was.RTP != now.RTP && !was.RTP.Addr().IsUnspecified() && !now.RTP.Addr().IsUnspecified()
}

// encrypts reports whether the gateway has keys of the session.
func (g *leg) encrypts() bool {
	return g.isWebRTC(access) || slices.ContainsFunc(g.Dialogs, func(d *dialog) bool {
		return slices.ContainsFunc(slices.Concat(d.Agreed[:]...), func(m media) bool { return m.Suite != "" })
	})
}

// LacksSRTP reports whether an answered call with Edge.RequireSDES is left without any
// stream. An answer cannot be refused, so such a call is to be ended after its ACK.
func (a *ALG) LacksSRTP(callID string, e Edge) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.calls[callID], func(g *leg) bool {
		d := g.confirmed()
		return g.RequireSDES && g.Edge == e.ID && g.Trunk == e.Trunk && !g.ended && d != nil && d.Offers != [2]*offer{} &&
			!slices.ContainsFunc(d.Agreed[access], func(m media) bool { return m.Mode.relayed() })
	})
}
