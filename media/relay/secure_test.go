package relay

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"bellwether/media/relay/session"
	"bellwether/media/stream/secure"
	"bellwether/media/webrtc/webrtctest"
	"bellwether/packaging/soak"
)

// securePhone speaks SRTP, and fails the test if the gateway uses an index twice.
type securePhone struct {
	*phone
	in, out *srtp.Context
	header  rtp.Header
	control rtcp.Header
}

// withSDES gives a side and its phone new keys.
func withSDES(p *phone, side *session.Side, suite string) *securePhone {
	create := func() ([]byte, *srtp.Context) {
		key, profile := []byte(rand.Text() + rand.Text())[:session.KeyLength(suite)], secure.Suites[suite]
		n, _ := profile.KeyLen()
		c, err := srtp.CreateContext(key[:n], key[n:], profile, srtp.SRTPReplayProtection(64), srtp.SRTCPReplayProtection(64))
		must(p.t, err)
		return key, c
	}
	s := &securePhone{phone: p}
	side.Mux, side.SDES = true, &session.SDES{Suite: suite}
	side.SDES.LocalKey, s.in = create()
	side.SDES.RemoteKey, s.out = create()
	return s
}

func (p *securePhone) encrypt(b []byte) []byte {
	var err error
	if secure.IsRTCP(b) {
		b, err = p.out.EncryptRTCP(p.buf[:0], b, &p.control)
	} else {
		b, err = p.out.EncryptRTP(p.buf[:0], b, &p.header)
	}
	must(p.t, err)
	return b
}

func (p *securePhone) Send(b []byte) { p.phone.Send(p.encrypt(b)) }

func (p *securePhone) Receive() []byte {
	var err error
	b := p.phone.Receive()
	if secure.IsRTCP(b) {
		b, err = p.in.DecryptRTCP(b, b, &p.control)
	} else {
		b, err = p.in.DecryptRTP(b, b, &p.header)
	}
	must(p.t, err)
	return b
}

// converse sends RTP and RTCP both ways. The gateway chooses the SSRC and the sequence
// number that it encrypts with: converse returns them, and checks that RTCP agrees.
func converse(t testing.TB, access, core peer, n int) (ssrc uint32, seq uint16) {
	t.Helper()
	want := audio(2, n)
	core.Send(want)
	got := access.Receive()
	ssrc, seq = numbers(got)[0], uint16(numbers(got)[1])
	copy(want[2:4], got[2:])
	copy(want[8:12], got[8:])
	equal(t, "packet", string(got), string(want))
	passes(t, access, core, audio(1, n))
	core.Send(receiverReport(2))
	equal(t, "report", string(access.Receive()), string(receiverReport(ssrc)))
	nack := func(ssrc uint32, seq uint16) []byte {
		return marshal(t, &rtcp.TransportLayerNack{SenderSSRC: 1, MediaSSRC: ssrc, Nacks: []rtcp.NackPair{{PacketID: seq}}})
	}
	access.Send(nack(ssrc, seq))
	equal(t, "feedback", string(core.Receive()), string(nack(2, uint16(n))))
	return ssrc, seq
}

// survivesFailovers moves a call from node to node while its sequence numbers wrap twice.
func survivesFailovers(n *node, s *session.Session, access, core peer) *node {
	last := uint16(0)
	for seq := 10; seq < 150_000; seq += 20_000 {
		ssrc, first := converse(n.t, access, core, seq)
		equal(n.t, "SSRC", ssrc, 2)
		equal(n.t, "a short step forward", first-last-1 <= audioReserve, true)
		must(n.t, n.Put(*s))
		_, last = converse(n.t, access, core, seq+1)
		equal(n.t, "sequence number", last, first+1)
		n = n.failover(s)
	}
	return n
}

func TestAGatewayThatInheritsAKeyWithoutItsStateTakesAnotherSSRC(t *testing.T) {
	n := newNode(t)
	s, stream, plain, b := newSession(t)
	stream.Core.Mux = true
	a := withSDES(plain, &stream.Access, "AES_CM_128_HMAC_SHA1_80")
	must(t, n.Put(s))
	passes(t, b, a, audio(2, 1))
	n.Changes() // are lost
	n.failover(&s)
	ssrc, _ := converse(t, a, b, 1)
	equal(t, "the same SSRC", ssrc == 2, false)
}

func TestAKeyThatReturnsRepeatsNoIndex(t *testing.T) {
	n := newNode(t)
	s, stream, plain, b := newSession(t)
	stream.Core.Mux = true
	a := withSDES(plain, &stream.Access, "AES_CM_128_HMAC_SHA1_80")
	for range 2 {
		must(t, n.Put(s))
		converse(t, a, b, 1)
		first := stream.Access.SDES
		withSDES(plain, &stream.Access, first.Suite)
		must(t, n.Put(s))
		stream.Access.SDES = first
	}
}

func TestSDESContinuesOnOtherNodesAndWithNewKeys(t *testing.T) {
	for suite := range secure.Suites {
		t.Run(suite, func(t *testing.T) {
			n := newNode(t)
			s, stream, plain, b := newSession(t)
			stream.Core.Mux = true
			a := withSDES(plain, &stream.Access, suite)
			must(t, n.Put(s))
			n = survivesFailovers(n, &s, a, b)
			a = withSDES(plain, &stream.Access, suite)
			must(t, n.Put(s))
			converse(t, a, b, 1)
			a = withSDES(plain, &stream.Access, suite)
			n.failover(&s) // with the state of the old keys
			converse(t, a, b, 1)
		})
	}
}

func TestSDESForwardsOnlyWhatIsAuthenticAndNeverInTheClear(t *testing.T) {
	n := newNode(t)
	s, stream, private, b := newSession(t)
	a := withSDES(private, &stream.Access, "AES_CM_128_HMAC_SHA1_80")
	key := stream.Access.SDES.RemoteKey
	stream.Access.SDES.RemoteKey = nil
	must(t, n.Put(s))
	n.accepts(b, audio(2, 1))
	n.drops(private, audio(1, 1))
	stream.Access.SDES.RemoteKey = key
	must(t, n.Put(s))
	n.drops(newPhone(t, address(host(2)), a.to), audio(1, 1))
	passes(t, b, a, audio(2, 2))
	passes(t, a, b, audio(1, 2))
	n.drops(private, a.encrypt(audio(1, 2)))
	n.failover(&s).drops(private, a.encrypt(audio(1, 2)))
}

// withWebRTC makes the access side that of a browser, whose SDP is not known yet.
func withWebRTC(t testing.TB, stream *session.Stream) (*webrtctest.Peer, *session.WebRTC) {
	stream.Core.Mux = true
	stream.Access.WebRTC = &session.WebRTC{Ufrag: "gateway", Pwd: rand.Text(), Seed: []byte(rand.Text())}
	return webrtctest.NewPeer(t, stream.Access.Local), stream.Access.WebRTC
}

// handshake runs DTLS, and waits until the gateway reports the keys for storing.
func handshake(n *node, s *session.Session, browser *webrtctest.Peer) {
	keyed := n.Keyed()
	must(n.t, browser.Handshake(dtls.SRTP_AEAD_AES_128_GCM))
	select {
	case <-keyed:
	case <-time.After(soak.HangTimeout):
		n.t.Fatal("the keys are not signalled")
	}
	for _, r := range n.Changes() {
		s.Resume = r.Resume
	}
	sides, _ := decodeResume(s.Resume)
	equal(n.t, "the peer of the reported keys", fingerprint(at(sides, 0).WebRTC.Fingerprint), browser.Fingerprint)
}

func fingerprint(sum []byte) string {
	return "sha-256 " + strings.ReplaceAll(fmt.Sprintf("% X", sum), " ", ":")
}

func TestABrowserConnectsInEitherRoleAndContinuesOnOtherNodes(t *testing.T) {
	for _, tt := range []struct {
		name            string
		callee, passive bool
	}{
		{"a caller", false, false},
		{"a callee whose check overtakes its answer", true, false},
		{"a callee that answers passive", true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := newNode(t)
			s, stream, stranger, b := newSession(t)
			browser, w := withWebRTC(t, stream)
			if tt.callee {
				must(t, n.Put(s))
				browser.Check(w.Ufrag, w.Pwd, true)
			}
			w.RemoteUfrag, w.RemoteFingerprint, w.Active, browser.Passive = browser.Ufrag, browser.Fingerprint, tt.passive, tt.passive
			must(t, n.Put(s))
			if !tt.callee {
				browser.Check(w.Ufrag, w.Pwd, true)
			}
			handshake(n, &s, browser)
			announced, _ := session.Fingerprint(w.Seed)
			sum := sha256.Sum256(browser.Certificate)
			equal(t, "fingerprint", fingerprint(sum[:]), announced)
			n.drops(stranger, browser.Encrypt(audio(1, 1)))
			n = survivesFailovers(n, &s, browser, b)

			t.Log("an ICE restart from another network keeps the keys")
			w.Ufrag, w.Pwd, w.RemoteUfrag, browser.Ufrag = "again", rand.Text(), "moved", "moved"
			must(t, n.Put(s))
			browser.Move(stream.Access.Local)
			browser.Check(w.Ufrag, w.Pwd, true)
			n = n.failover(&s)
			converse(t, browser, b, 150_000)

			t.Log("another certificate gets new keys")
			browser = webrtctest.NewPeer(t, stream.Access.Local)
			w.RemoteUfrag, w.RemoteFingerprint, w.Active = browser.Ufrag, browser.Fingerprint, false
			must(t, n.Put(s))
			browser.Check(w.Ufrag, w.Pwd, true)
			handshake(n, &s, browser)
			converse(t, browser, b, 1)
		})
	}
}

func TestABrowserWithAnotherCertificateGetsNoKeys(t *testing.T) {
	for _, passive := range []bool{false, true} {
		s, stream, _, _ := newSession(t)
		browser, w := withWebRTC(t, stream)
		w.RemoteUfrag, w.RemoteFingerprint, w.Active, browser.Passive = browser.Ufrag, fingerprint(make([]byte, 32)), passive, passive
		must(t, newNode(t).Put(s))
		browser.Check(w.Ufrag, w.Pwd, true)
		equal(t, "refused", browser.Handshake(dtls.SRTP_AEAD_AES_128_GCM) != nil, true)
	}
}
