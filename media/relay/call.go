package relay

import (
	"bytes"
	"net/netip"
	"sync/atomic"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream"
	"bellwether/media/stream/secure"
	"bellwether/media/stream/udp"
	"bellwether/media/webrtc"
)

// call is a running session.
type call struct {
	gateway *Gateway
	shard   atomic.Pointer[shard] // see lock
	deleted bool
	id      string
	options secure.Options
	sides   []*side // in the order of prepare; never shrinks
	ports   portSet

	portRange session.PortRange

	keys      []session.Key // see reportKey
	keysSince time.Time
}

// port is a socket of a call.
type port struct {
	call      *call
	component *component // nil while no side uses the port
	socket    *udp.Socket
	public    netip.AddrPort
}

// portSet has ports by their local address.
type portSet map[netip.AddrPort]*port

func (s portSet) closeExcept(keep portSet) {
	for addr, p := range s {
		if keep[addr] == nil {
			p.socket.Close()
		}
	}
}

// side is the gateway's end of a stream towards one peer.
type side struct {
	call     *call
	other    *side
	revision uint64 // of the gateway when resolve last ran
	chained  *side  // the peer, if that is a side of this gateway

	// With SDES. They outlive a description without keys, since the same keys may return.
	in       *secure.Receiver
	out      *secure.Sender
	keyed    bool           // the present description has both keys
	retired  []secure.Key   // earlier keys of out; one returns if the ALG fails before it has stored the next
	keyedFor netip.AddrPort // the peer's last address with keys

	endpoint *webrtc.Endpoint // with WebRTC

	meter     meter
	splice    splice
	rtp, rtcp component
	spec

	player player
	keys   keySender
	events stream.Events
	zrtp   bool // see noteZRTP

	converter *converter // nil unless the call is transcoded

	offloaded   *offloaded // of what arrives here; nil without an entry
	nextOffload time.Time
}

// component is the RTP or the RTCP of a side.
type component struct {
	side     *side
	socket   *udp.Socket // nil for multiplexed RTCP
	allowed  bool        // media is known to be allowed to the latch's destination
	internal bool        // the destination is a port of this gateway
	stream.Latch
}

func newCall(g *Gateway, s session.Session) *call {
	c := &call{gateway: g, id: s.ID, portRange: s.Ports}
	c.options = secure.Options{Created: s.Created, Changed: c.changed, Inherited: s.Handovers > 0 || len(s.Resume) > 0}
	return c
}

// configure applies a description. Sides beyond specs are disabled. The call's shard is locked.
func (c *call) configure(specs []spec, ports portSet, resume []storedSide) {
	g := c.gateway
	for _, s := range c.sides {
		s.offloaded.remove()
	}
	var old []netip.AddrPort
	for addr, p := range c.ports {
		p.component, old = nil, append(old, addr, p.public)
	}
	c.ports = ports
	for len(c.sides) < len(specs) {
		access, core := &side{call: c}, &side{call: c}
		access.other, core.other = core, access
		c.sides = append(c.sides, access, core)
	}
	for i, s := range c.sides {
		if err := s.configure(at(specs, i), at(resume, i), g.now()); err != nil {
			g.config.Log.Warn("media stream has no usable keys", "session", c.id, "error", err)
		}
	}
	c.register(old)
	for _, s := range c.sides {
		s.openPinhole()
	}
}

// at returns an element, or the zero value beyond the end.
func at[T any](list []T, i int) (v T) {
	if i < len(list) {
		return list[i]
	}
	return v
}

func (s *side) configure(sp spec, stored storedSide, now time.Time) error {
	old := s.spec
	s.zrtp = s.zrtp || stored.ZRTP
	if sp.Splice && !old.Splice && stored.Splice == (storedSplice{}) {
		if sp.Splice = !s.zrtp; sp.Splice {
			s.beginSplice(sp.NewSSRC)
		}
	}
	if s.spec = sp; stored.Splice != (storedSplice{}) {
		s.splice = splice{storedSplice: stored.Splice, resumed: stored.Splice.Packets != 0, lost: stored.Splice.Lost}
	}
	s.configurePlayer(old, now)
	s.configureConverter(now)
	if sp.held != old.held || sp.kind != old.kind || sp.Remote != old.Remote {
		s.meter.restart()
	}
	addresses, remotes := sp.addresses(), [2]netip.AddrPort{sp.Remote, sp.RemoteRTCP}
	for i, c := range s.components() {
		c.side, c.socket = s, nil
		if p := s.call.ports[at(addresses, i)]; p != nil {
			p.component, p.public, c.socket = c, netip.AddrPortFrom(sp.Public, addresses[i].Port()), p.socket
		}
		if sp.Local != old.Local {
			c.Latch = stream.Latch{}
		}
		c.Signal(remotes[i], sp.Signalling, sp.Version != old.Version, now)
		c.Resume(stored.Latches[i], now)
		c.allowed = false
	}
	if s.endpoint != nil && (sp.WebRTC == nil || sp.Local != old.Local ||
		!bytes.Equal(sp.certificate.Certificate[0], old.certificate.Certificate[0])) {
		s.endpoint.Close()
		s.endpoint = nil
	}
	switch {
	case sp.WebRTC != nil:
		return s.configureWebRTC(stored.WebRTC)
	case sp.SDES != nil:
		return s.configureSDES(stored, now)
	}
	return nil
}

func (s *side) components() [2]*component { return [2]*component{&s.rtp, &s.rtcp} }

func (s *side) mayReach(to netip.AddrPort) bool {
	allow := s.call.gateway.config.Allow
	return stream.MayReach(to, s.Public) && (allow == nil || allow(to, s.call.portRange))
}

func (s *side) configureWebRTC(stored webrtc.State) error {
	if s.endpoint == nil {
		s.endpoint = webrtc.NewEndpoint(s.rtp.socket, *s.certificate, s.options(), s.call.gateway.signalKeys, s.call.gateway.config.Log)
	}
	w := s.WebRTC
	s.endpoint.Configure(webrtc.Parameters{Ufrag: w.Ufrag, Pwd: w.Pwd},
		webrtc.Parameters{Ufrag: w.RemoteUfrag, Fingerprint: w.RemoteFingerprint}, w.Active)
	return s.endpoint.Resume(stored)
}
