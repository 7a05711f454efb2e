package webrtc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/dtls/v4"
	"go.uber.org/goleak"

	"bellwether/media/stream/udp"
	"bellwether/media/webrtc/webrtctest"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// echo is a transport that returns every packet, and its peer.
type echo struct {
	*webrtctest.Peer
	listener  *Listener
	transport *Transport
}

func newEcho(t testing.TB) *echo {
	loops := udp.NewPool(4, udp.Options{Period: udp.DefaultPeriod})
	t.Cleanup(func() { must(t, loops.Close()) })
	l, err := Listen(Config{Loops: loops, Addr: netip.MustParseAddrPort("127.0.0.1:0")})
	must(t, err)
	t.Cleanup(l.Close)
	e := &echo{Peer: webrtctest.NewPeer(t, l.Addr()), listener: l}
	e.transport, err = l.NewTransport(Parameters{Ufrag: e.Ufrag, Fingerprint: e.Fingerprint},
		func(t *Transport, packet []byte) { _ = t.Write(packet) })
	must(t, err)
	return e
}

func (e *echo) check(nominate bool) {
	local := e.transport.Local()
	e.Check(local.Ufrag, local.Pwd, nominate)
}

func (e *echo) connect(t testing.TB, profile dtls.SRTPProtectionProfile) *echo {
	e.check(true)
	return e.handshake(t, profile)
}

func (e *echo) handshake(t testing.TB, profile dtls.SRTPProtectionProfile) *echo {
	must(t, e.Handshake(profile))
	tick, hang := time.Tick(time.Millisecond), time.After(soak.HangTimeout)
	for !e.transport.Ready() {
		select {
		case <-tick:
		case <-hang:
			t.Fatal("the transport is not ready")
		}
	}
	return e
}

func connected(t testing.TB) *echo { return newEcho(t).connect(t, dtls.SRTP_AEAD_AES_128_GCM) }

func media(seq byte) []byte { return []byte{0x80, 0, 0, seq, 0, 0, 0, 0, 0, 0, 0, 7, 'h', 'i'} }

func (e *echo) expect(t *testing.T, want []byte) {
	t.Helper()
	if got := e.Receive(); !bytes.Equal(got, want) {
		t.Fatalf("got % x, want % x", got, want)
	}
}

func TestProfilesCarryRTPAndRTCPOnce(t *testing.T) {
	for name, profile := range map[string]dtls.SRTPProtectionProfile{
		"AES-128-GCM": dtls.SRTP_AEAD_AES_128_GCM, "AES-256-GCM": dtls.SRTP_AEAD_AES_256_GCM,
		"AES-CM": dtls.SRTP_AES128_CM_HMAC_SHA1_80,
	} {
		t.Run(name, func(t *testing.T) {
			e := newEcho(t).connect(t, profile)
			for _, packet := range [][]byte{media(1), {0x80, 201, 0, 1, 0, 0, 0, 7}} {
				encrypted := e.Encrypt(packet)
				e.Write(encrypted)
				e.Write(encrypted)
				e.expect(t, packet)
			}
			damaged := e.Encrypt(media(2))
			damaged[12] ^= 1
			for _, junk := range [][]byte{damaged, {}, {0x80}, {22, 1, 2}, {0, 1}, make([]byte, 4000)} {
				e.Write(junk)
			}
			e.Send(media(3))
			e.expect(t, media(3))
		})
	}
}

func TestWrongCredentialsGetNoResponse(t *testing.T) {
	e := newEcho(t)
	local := e.transport.Local()
	e.Write(e.Request(local.Ufrag, "wrong", true).Raw)
	e.Write(e.Request("wrong", local.Pwd, true).Raw)
	e.Ufrag = "other"
	e.Write(e.Request(local.Ufrag, local.Pwd, true).Raw)
	e.Ufrag = "peer"
	e.check(true)
}

func TestAnotherCertificateIsRefused(t *testing.T) {
	e := newEcho(t)
	e.Peer = webrtctest.NewPeer(t, e.listener.Addr())
	e.check(true)
	if err := e.Handshake(dtls.SRTP_AEAD_AES_128_GCM); err == nil || e.transport.Ready() {
		t.Fatalf("got error %v and ready %v, want a failed handshake", err, e.transport.Ready())
	}
}

func TestMediaFollowsTheNominatedPair(t *testing.T) {
	e := connected(t)
	first := e.Conn
	e.Move(e.listener.Addr())
	second := e.Conn
	e.Send(media(1)) // from an address that passed no check
	e.check(false)
	e.Send(media(2))
	e.Conn = first
	e.expect(t, media(2))

	e.Conn = second
	e.check(true)
	must(t, e.transport.Write(media(3)))
	e.expect(t, media(3))
}

func TestPairsAreBounded(t *testing.T) {
	e := connected(t)
	selected := e.Conn
	for range 2 * maxPairs {
		e.Move(e.listener.Addr())
		e.check(false)
	}
	e.Conn = selected
	e.Send(media(1))
	e.expect(t, media(1))
	got := 0
	for range e.listener.pairs.Range {
		got++
	}
	if got != maxPairs {
		t.Fatalf("got %d pairs, want %d", got, maxPairs)
	}
}

func TestRestartKeepsTheKeys(t *testing.T) {
	e := connected(t)
	old := e.transport.Local()
	e.Ufrag = "restarted"
	must(t, e.transport.Restart(e.Ufrag))
	e.Move(e.listener.Addr())
	e.Write(e.Request(old.Ufrag, old.Pwd, true).Raw)
	e.check(true)
	e.Send(media(1))
	e.expect(t, media(1))
}

func TestSendingNeedsConsent(t *testing.T) {
	e := connected(t)
	e.transport.mu.Lock()
	e.transport.selected.checked = time.Now().Add(-consentTimeout)
	e.transport.mu.Unlock()
	if err := e.transport.Write(media(1)); !errors.Is(err, ErrNotReady) {
		t.Fatalf("got %v, want ErrNotReady", err)
	}
	e.check(false)
	must(t, e.transport.Write(media(2)))
	e.expect(t, media(2))
}

func TestCandidatesAreThePublicAddress(t *testing.T) {
	l := &Listener{public: netip.MustParseAddrPort("[2001:db8::1]:443"), tcp: true}
	want := []string{
		"1 1 udp 2130706431 2001:db8::1 443 typ host", "2 1 tcp 1518280447 2001:db8::1 443 typ host tcptype passive",
	}
	if got := l.Candidates(); !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	if _, err := Listen(Config{Addr: netip.MustParseAddrPort("0.0.0.0:0")}); err == nil {
		t.Fatal("an unspecified address was accepted without a public one")
	}
}

func framed(b []byte) []byte { return append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...) }

func TestSilentTCPConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		start := time.Now()
		(&Listener{conns: map[*tcpConn]struct{}{}}).ServeTCP(server)
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || time.Since(start) != 5*time.Second {
			t.Fatalf("got %v after %v, want EOF after 5s", err, time.Since(start))
		}
	})
}

func TestTCPConnectionMustBeginWithACheck(t *testing.T) {
	e := newEcho(t)
	client, server := net.Pipe()
	go e.listener.ServeTCP(server)
	_, err := client.Write(framed(e.Request(e.transport.Local().Ufrag, "wrong", true).Raw))
	must(t, err)
	if n, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Fatalf("got %d bytes and %v, want EOF", n, err)
	}
}

func TestSlowTCPReaderLosesPacketsAndUDPTakesOver(t *testing.T) {
	e := connected(t)
	client, server := net.Pipe()
	served := make(chan struct{})
	go func() {
		defer close(served)
		e.listener.ServeTCP(server)
	}()
	local := e.transport.Local()
	_, err := client.Write(framed(e.Request(local.Ufrag, local.Pwd, true).Raw))
	must(t, err)
	_, err = client.Read(make([]byte, 1))
	must(t, err)
	for seq := range byte(tcpQueue + 1) {
		err = e.transport.Write(media(seq))
	}
	if !errors.Is(err, errQueueFull) {
		t.Fatalf("got %v, want a full queue", err)
	}
	must(t, client.Close())
	<-served
	e.check(false)
	e.Send(media(200))
	e.expect(t, media(200))
}
