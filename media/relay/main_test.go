package relay

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"bellwether/media/relay/session"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// host returns a loopback address that no other test process uses.
func host(n byte) netip.Addr {
	pid := os.Getpid()
	return netip.AddrFrom4([4]byte{127, 128 | byte(pid>>8), byte(pid), n})
}

var lastPort atomic.Uint32

// address returns an unused pair of ports.
func address(ip netip.Addr) netip.AddrPort {
	return netip.AddrPortFrom(ip, uint16(2000+lastPort.Add(2)%1000))
}

// node is a gateway whose clock only the test advances.
type node struct {
	*Gateway
	t     testing.TB
	clock time.Time // a write needs the lock of every shard

	manual bool // see newPlayingNode
}

func newNode(t testing.TB) *node {
	n := &node{Gateway: New(Config{}), t: t, clock: time.Now().Truncate(time.Millisecond)}
	n.now = func() time.Time { return n.clock }
	t.Cleanup(n.Close)
	return n
}

func (n *node) advance(d time.Duration) {
	for _, sh := range n.shards {
		sh.mu.Lock()
		defer sh.mu.Unlock()
	}
	n.clock = n.clock.Add(d)
}

func (n *node) report() session.Report {
	r, _ := n.Report("call")
	return r
}

// drops sends a packet and waits until the gateway has dropped it.
func (n *node) drops(from *phone, packet []byte) {
	n.t.Helper()
	equal(n.t, "dropped", !n.accepts(from, packet), true)
}

// accepts sends a packet and waits for the gateway's decision.
func (n *node) accepts(from *phone, packet []byte) bool {
	before := n.Totals()
	from.Send(packet)
	eventually.True(n.t, soak.HangTimeout, "the packet is handled", func() bool { return n.Totals() != before })
	return n.Totals().Dropped == before.Dropped
}

// failover closes the gateway, and continues s on a new one from the last reported change.
func (n *node) failover(s *session.Session) *node {
	n.store(s)
	n.Close()
	s.Handovers++
	next := newNode(n.t)
	next.clock = n.clock
	if next.config = n.config; n.manual {
		next.stopTickers()
	}
	must(n.t, next.Put(*s))
	next.store(s)
	return next
}

// Changes waits for the end of the datagram whose effect the test has seen.
func (n *node) Changes() []session.Report {
	n.Totals() // takes the lock under which a datagram is handled
	return n.Gateway.Changes()
}

// store does what the ALG does with the gateway's changes.
func (n *node) store(s *session.Session) {
	for _, r := range n.Changes() {
		s.Resume = r.Resume
		n.Stored(r.ID, r.Resume)
	}
}

// phone is a socket that talks to one port of the gateway.
type phone struct {
	t        testing.TB
	conn     *net.UDPConn
	addr, to netip.AddrPort
	buf      [2048]byte
}

func newPhone(t testing.TB, addr, to netip.AddrPort) *phone {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	must(t, conn.SetDeadline(time.Now().Add(soak.HangTimeout)))
	return &phone{t: t, conn: conn, addr: conn.LocalAddr().(*net.UDPAddr).AddrPort(), to: to}
}

func (p *phone) rtcp() *phone { return newPhone(p.t, nextPort(p.addr), nextPort(p.to)) }

func (p *phone) Send(packet []byte) {
	_, err := p.conn.WriteToUDPAddrPort(packet, p.to)
	must(p.t, err)
}

func (p *phone) Receive() []byte {
	n, from, err := p.conn.ReadFromUDPAddrPort(p.buf[:])
	must(p.t, err)
	if from != p.to {
		p.t.Fatalf("got a packet from %v, want one from %v", from, p.to)
	}
	return p.buf[:n]
}

type peer interface {
	Send(packet []byte)
	Receive() []byte
}

// passes checks that a packet is the next one to arrive.
func passes(t testing.TB, from, to peer, packet []byte) {
	from.Send(packet)
	if got := to.Receive(); !bytes.Equal(got, packet) {
		t.Helper()
		t.Fatalf("got % x, want % x", got, packet)
	}
}

// newSession returns a session of one stream, with a phone at each side's address in SDP.
func newSession(t testing.TB) (s session.Session, stream *session.Stream, access, core *phone) {
	access, core = newPhone(t, address(host(2)), address(host(1))), newPhone(t, address(host(3)), address(host(1)))
	s = session.Session{ID: "call", Created: time.Now().Unix(), Streams: []session.Stream{{
		Access: session.Side{Local: access.to, Remote: access.addr}, Core: session.Side{Local: core.to, Remote: core.addr},
	}}}
	return s, &s.Streams[0], access, core
}

// audio returns the nth packet of a G.711 source.
func audio(ssrc uint32, n int) []byte {
	b := binary.BigEndian.AppendUint16([]byte{0x80, 0}, uint16(n))
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, uint32(160*n)), ssrc)
	return append(b, bytes.Repeat([]byte{byte(n)}, 160)...)
}

func receiverReport(ssrc uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{0x80, 201, 0, 1}, ssrc)
}
