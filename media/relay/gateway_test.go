package relay

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"testing"

	"go.uber.org/goleak"

	"bellwether/media/relay/session"
)

func TestARefusedPutChangesNothing(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	must(t, n.Put(s))
	free, other, seed := address(host(1)), address(host(1)), make([]byte, session.MinSeed)
	const suite = "AES_CM_128_HMAC_SHA1_80"
	for name, core := range map[string]session.Side{
		"a port in use":          {Local: a.addr},
		"no address":             {},
		"the same port twice":    {Local: nextPort(free)},
		"no port left for RTCP":  {Local: netip.AddrPortFrom(host(1), 65535)},
		"an unspecified address": {Local: netip.AddrPortFrom(netip.IPv4Unspecified(), other.Port())},
		"an unknown suite":       {Local: other, SDES: &session.SDES{Suite: "NULL"}},
		"a short key":            {Local: other, SDES: &session.SDES{Suite: suite, LocalKey: seed}},
		"one key for both ways":  {Local: other, SDES: &session.SDES{Suite: suite, LocalKey: make([]byte, 30), RemoteKey: make([]byte, 30)}},
		"no seed":                {Local: other, WebRTC: &session.WebRTC{Ufrag: "u", Pwd: "p"}},
		"no ICE password":        {Local: other, WebRTC: &session.WebRTC{Ufrag: "u", Seed: seed}},
		"a bad fingerprint":      {Local: other, WebRTC: &session.WebRTC{Ufrag: "u", Pwd: "p", Seed: seed, RemoteFingerprint: "md5 00"}},
	} {
		want := session.ErrInvalid
		if core.Local == a.addr {
			want = session.ErrPortInUse
		}
		*stream = session.Stream{Access: session.Side{Local: free}, Core: core}
		if err := n.Put(s); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
		passes(t, a, b, audio(1, 1))
	}
	newPhone(t, free, free).rtcp()

	last, _ := n.Delete(s.ID)
	equal(t, "packets in the last report", last.Access.Packets, 1)
	newPhone(t, a.to, a.to).rtcp()
	_, found := n.Delete(s.ID)
	equal(t, "deleted twice", found, false)
	n.Close()
	equal(t, "closed", errors.Is(n.Put(session.Session{ID: "late"}), net.ErrClosed), true)
}

func TestASessionCanPrecedeItsServiceAddress(t *testing.T) {
	must(t, newNode(t).Put(session.Session{ID: "call", Streams: []session.Stream{{
		Access: session.Side{Local: address(netip.MustParseAddr("203.0.113.77"))},
		Core:   session.Side{Local: address(netip.MustParseAddr("2001:db8::77"))},
	}}}))
}

func TestAGatewayWithoutSessionsRunsNothing(t *testing.T) {
	equal(t, "totals", newNode(t).Totals(), session.Totals{})
	goleak.VerifyNone(t)
}

func FuzzDatagramAndResume(f *testing.F) {
	n := newNode(f)
	s, stream, a, b := newSession(f)
	encrypted := withSDES(a, &stream.Access, "AEAD_AES_128_GCM")
	n.config.Allow = func(to netip.AddrPort, _ session.PortRange) bool { return to == a.addr || to == b.addr }
	must(f, n.Put(s))
	passes(f, b, encrypted, audio(1, 1))
	f.Add(audio(1, 2), n.Changes()[0].Resume)
	f.Add(receiverReport(1), []byte("garbage"))
	f.Fuzz(func(t *testing.T, datagram, resume []byte) {
		n.Delete(s.ID)
		s.Resume = resume
		must(t, n.Put(s))
		n.ports[a.to].receive(bytes.Clone(datagram), a.addr)
		n.ports[b.to].receive(bytes.Clone(datagram), b.addr)
		equal(t, "dropped as not authentic", n.report().Access.Dropped, 1)
	})
}
