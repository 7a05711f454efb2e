package relay

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream"
	"bellwether/media/stream/reception"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const rebindTimeout = stream.RebindTimeout

func TestAudioVideoAndFaxPassUnchanged(t *testing.T) {
	n := newNode(t)
	s, _, a, b := newSession(t)
	_, video, va, vb := newSession(t)
	video.Kind, video.Access.Mux = session.Video, true
	elsewhere := newPhone(t, address(host(3)), nextPort(vb.to))
	video.Core.RemoteRTCP = elsewhere.addr
	s.Streams = append(s.Streams, session.Stream{}, *video)
	must(t, n.Put(s))
	ca, cb := a.rtcp(), b.rtcp()
	for _, tt := range []struct {
		access, core *phone
		packet       []byte
	}{
		{a, b, audio(1, 1)},
		{a, b, []byte("\x10\x00\x00\x01ZRTP and more")},
		{a, b, []byte("\x16\xfe\xfd a DTLS record")},
		{ca, cb, []byte("\x16\xfe\xfd a DTLS record")},
		{ca, cb, receiverReport(1)},
		{va, vb, append(audio(2, 1), make([]byte, 1300)...)},
		{va, elsewhere, receiverReport(2)},
	} {
		passes(t, tt.access, tt.core, tt.packet)
		must(t, n.Put(s))
		passes(t, tt.core, tt.access, tt.packet)
	}
	equal(t, "changes without a NAT", len(n.Changes()), 0)

	udptl := []byte{0, 0, 1, 2, 0, 0}
	n.drops(a, udptl)
	s.Streams[0].Kind = session.Opaque
	must(t, n.Put(s))
	passes(t, a, b, udptl)
	passes(t, b, a, receiverReport(1)) // a UDPTL sequence number can look like RTCP
}

func TestAnIPv6PhoneReachesAnIPv4Phone(t *testing.T) {
	n := newNode(t)
	s, stream, _, b := newSession(t)
	a := newPhone(t, netip.MustParseAddrPort("[::1]:0"), netip.AddrPort{})
	err := session.ErrPortInUse
	for errors.Is(err, session.ErrPortInUse) { // other tests share this address
		a.to = address(netip.IPv6Loopback())
		stream.Access = session.Side{Local: a.to, Remote: a.addr}
		err = n.Put(s)
	}
	must(t, err)
	passes(t, a, b, audio(1, 1))
	passes(t, b, a, audio(2, 1))
}

func TestASourceBehindANATIsLearnedLockedAndLearnedAgain(t *testing.T) {
	n := newNode(t)
	s, stream, private, b := newSession(t)
	stream.Access.Signalling = host(4)
	must(t, n.Put(s))
	mapping := func() *phone { return newPhone(t, address(host(4)), private.to) }
	seq := 0
	talks := func(a *phone, ssrc uint32) {
		t.Helper()
		seq++
		passes(t, a, b, audio(ssrc, seq))
		passes(t, b, a, audio(9, seq))
		equal(t, "source", n.report().Access.Source, a.addr)
	}
	first, second, third := mapping(), mapping(), mapping()
	n.drops(newPhone(t, address(host(5)), private.to), audio(1, 0))
	n.drops(second, []byte("not RTP at all"))
	talks(first, 1)
	n.drops(second, audio(1, 0))
	equal(t, "dropped", n.report().Access.Dropped, 3)
	control, coreControl := mapping().rtcp(), b.rtcp()
	passes(t, control, coreControl, receiverReport(1))

	t.Log("the NAT loses its mapping")
	n.advance(rebindTimeout)
	n.drops(third, audio(2, 0))
	talks(second, 1)

	t.Log("a new version of the SDP")
	stream.Access.Version++
	must(t, n.Put(s))
	talks(second, 1)
	n.drops(third, audio(2, 0)) // a neighbour behind the same NAT, while the phone is sending
	n.advance(rebindTimeout)
	talks(third, 2)
	n.drops(second, audio(1, 0))

	t.Log("another node sends to the learned sources, and keeps the lock")
	n = n.failover(&s)
	passes(t, b, third, audio(9, 0))
	passes(t, coreControl, control, receiverReport(9))
	n.drops(second, audio(1, 0))

	t.Log("a new address in SDP, while the old source still sends")
	stream.Access.Remote = newPhone(t, address(host(2)), private.to).addr
	must(t, n.Put(s))
	n.drops(third, audio(2, 0))
	talks(first, 3)

	t.Log("a new address in SDP, which the phone may have used before the answer")
	stream.Access.Remote = address(host(2))
	must(t, n.Put(s))
	n.advance(rebindTimeout)
	talks(first, 3)
	talks(third, 5)
	n.drops(first, audio(3, 0))

	t.Log("silence makes room for another SSRC, but not on hold")
	stream.Held = true
	must(t, n.Put(s))
	n.advance(time.Minute)
	n.drops(second, audio(4, 0))
	stream.Held = false
	must(t, n.Put(s))
	talks(second, 4)
}

// chain joins the core sides of two sessions, and returns the phones at their access sides.
func chain(t testing.TB, n *node) (a, b *phone) {
	first, x, a, _ := newSession(t)
	second, y, b, _ := newSession(t)
	second.ID, x.Core.Public = "second", host(9) // where no socket is bound
	x.Core.Remote, y.Core.Remote = y.Core.Local, netip.AddrPortFrom(host(9), x.Core.Local.Port())
	must(t, errors.Join(n.Put(first), n.Put(second)))
	return a, b
}

func TestChainedSessionsHandPacketsOverInMemory(t *testing.T) {
	n := newNode(t)
	a, b := chain(t, n)
	passes(t, a, b, audio(1, 1))
	passes(t, b, a, audio(2, 1))
	passes(t, b.rtcp(), a.rtcp(), receiverReport(2))
	for _, r := range n.Reports() {
		equal(t, "packets of "+r.ID, [2]uint64{r.Access.Packets, r.Core.Packets}, [2]uint64{1, 1})
	}
}

func TestSDPThatNamesAForbiddenPortGetsNothing(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	sip := newPhone(t, address(host(1)), b.to)
	n.config.Allow = func(to netip.AddrPort, _ session.PortRange) bool { return to != sip.addr }
	other, _, x, y := newSession(t)
	other.ID, other.Streams[0].Access.Signalling = "other", host(1)
	must(t, n.Put(other))
	targets := []netip.AddrPort{
		a.to, b.to, nextPort(a.to), x.to, sip.addr, netip.AddrPortFrom(netip.AddrFrom16(host(1).As16()), sip.addr.Port()),
		netip.AddrPortFrom(netip.IPv4Unspecified(), sip.addr.Port()), // which Linux delivers to the sender's address
	}
	for i, target := range targets {
		stream.Core.Remote = target
		must(t, n.Put(s))
		equal(t, "accepted", n.accepts(a, audio(1, i)), true)
	}
	passes(t, x, y, audio(2, 1))
	equal(t, "totals", n.Totals(), session.Totals{Sessions: 2, Packets: uint64(len(targets)) + 1})
	sip.to = sip.addr
	passes(t, sip, sip, []byte("the first datagram"))
}

func TestADestinationThatIsAllowedLaterGetsMedia(t *testing.T) {
	n := newNode(t)
	s, _, a, b := newSession(t)
	start := n.clock
	n.config.Allow = func(netip.AddrPort, session.PortRange) bool { return n.clock.After(start) }
	must(t, n.Put(s))
	equal(t, "accepted", n.accepts(a, audio(1, 1)), true)
	n.advance(time.Second)
	passes(t, a, b, audio(1, 2))
}

func TestAPacketThatCirclesThroughTwoGatewaysIsRemoved(t *testing.T) {
	n, m := newNode(t), newNode(t)
	first, x, a, _ := newSession(t)
	second, y, _, _ := newSession(t)
	x.Core.Remote, y.Core.Remote, x.Access.Remote, y.Access.Remote = y.Core.Local, x.Core.Local, y.Access.Local, x.Access.Local
	x.Access.Signalling = a.addr.Addr()
	must(t, errors.Join(n.Put(first), m.Put(second)))
	a.Send(audio(1, 1))
	eventually.True(t, soak.HangTimeout, "the packet is dropped", func() bool { return n.Totals().Dropped == 1 })
	equal(t, "rounds", m.Totals().Packets, maxUnsequenced)
}

func TestReportsShowLossJitterAndOneWaySound(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	must(t, n.Put(s))
	for i := range 301 {
		n.advance(time.Duration(15+i%2*10) * time.Millisecond)
		if i%20 != 5 && i%20 != 6 {
			passes(t, a, b, audio(1, 65500+i))
		}
		equal(t, "one-way", n.report().OneWay(), i >= 250)
	}
	r := n.report()
	equal(t, "packets and lost", [2]uint64{r.Access.Packets, r.Access.Lost}, [2]uint64{271, 30})
	equal(t, "jitter", r.Access.Jitter.Round(time.Millisecond), 5*time.Millisecond)
	equal(t, "tenths of MOS", int(10*r.Access.MOS), 33)
	equal(t, "MOS of the one-way call", r.Summary(true).MOS, 0)
	equal(t, "core", r.Core, session.Quality{Silent: true})
	equal(t, "one-way sessions", n.Totals().OneWay, 1)

	seq := 400
	monologue := func() bool {
		for range 2 {
			seq++
			n.advance(reception.SilenceTimeout)
			passes(t, a, b, audio(1, seq))
		}
		return n.report().OneWay()
	}
	for _, stream.Held = range []bool{true, false} {
		must(t, n.Put(s))
		equal(t, "one-way after hold or resume", n.report().OneWay(), false)
		equal(t, "one-way later", monologue(), !stream.Held)
	}
	noise := audio(2, 1)[:13]
	noise[1] = reception.ComfortNoise
	passes(t, b, a, noise)
	equal(t, "one-way with silence suppression", monologue(), false)
}
