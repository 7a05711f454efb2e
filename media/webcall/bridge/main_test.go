package bridge

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"go.uber.org/goleak"

	"bellwether/media/offer"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
	"bellwether/media/webrtc"
	"bellwether/media/webrtc/webrtctest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// local is a loopback address of this process alone, for the ranges of ports.
var local = netip.AddrFrom4([4]byte{127, 128 | byte(os.Getpid()>>16), byte(os.Getpid() >> 8), byte(os.Getpid())})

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

func next[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(soak.HangTimeout):
		t.Fatalf("waited in vain for a %T", v)
	}
	return v
}

func parse(t testing.TB, sdp []byte) *offer.Session {
	t.Helper()
	s, err := offer.Parse(sdp)
	must(t, err)
	return s
}

// outline shows the m-lines of a description without addresses and parameters.
func outline(s *offer.Session) string {
	var lines []string
	for _, m := range s.Media {
		line := m.Kind + " rejected"
		if m.Port != 0 {
			line = m.Kind + " " + m.Direction.String()
			for _, c := range m.Codecs {
				line += fmt.Sprintf(" %d=%s", c.PT, strings.Replace(c.Name, offer.TelephoneEvent, fmt.Sprint("te/", c.Rate), 1))
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// call is a bridge with what its callbacks received.
type call struct {
	*Bridge
	t      testing.TB
	digits chan event
	heard  chan []byte
}

func newLoops(t testing.TB) *udp.Pool {
	loops := udp.NewPool(4, udp.Options{Period: udp.DefaultPeriod})
	t.Cleanup(func() { must(t, loops.Close()) })
	return loops
}

func newCall(t testing.TB) *call {
	l, err := webrtc.Listen(webrtc.Config{Loops: newLoops(t), Addr: netip.MustParseAddrPort("127.0.0.1:0")})
	must(t, err)
	return newCallOn(t, l)
}

func newCallOn(t testing.TB, l *webrtc.Listener) *call {
	c := &call{t: t, digits: make(chan event, 64), heard: make(chan []byte, 64)}
	c.Bridge = New(Config{
		Listener: l, Ports: stream.NewPorts(newLoops(t), local, 61000, 61099), Advertise: local,
		OnDTMF:  func(digit byte, d time.Duration) { c.digits <- event{digit, d} },
		OnFrame: func(_ uint32, pcmu []byte) { c.heard <- append([]byte(nil), pcmu...) },
	})
	t.Cleanup(func() {
		c.Close()
		l.Close()
		equal(t, "ports in use", c.config.Ports.InUse(), 0)
	})
	return c
}

func (c *call) setPage(p Page) bool {
	c.t.Helper()
	reoffer, err := c.SetPage(p)
	must(c.t, err)
	return reoffer
}

func (c *call) offer() *offer.Session {
	c.t.Helper()
	sdp, err := c.Offer()
	must(c.t, err)
	return parse(c.t, sdp)
}

func (c *call) answer(sdp []byte) *offer.Session {
	c.t.Helper()
	answer, err := c.Answer(sdp, Source{})
	must(c.t, err)
	return parse(c.t, answer)
}

func (c *call) pageAnswer() *offer.Session { return parse(c.t, []byte(c.PageAnswer())) }

func (c *call) ready() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.page.transport.Ready()
}

// browserOffer imitates Chromium.
func browserOffer(session int, p *webrtctest.Peer) string {
	transport := "c=IN IP4 0.0.0.0\na=ice-ufrag:" + p.Ufrag + "\na=ice-pwd:0123456789012345678901\na=fingerprint:" +
		p.Fingerprint + "\na=setup:actpass\na=rtcp-mux\na=extmap:1 urn:ietf:params:rtp-hdrext:sdes:mid\n"
	return fmt.Sprintf("v=0\no=- %d 2 IN IP4 127.0.0.1\ns=-\nt=0 0\na=group:BUNDLE 0 1 2\n", session) +
		"m=audio 9 UDP/TLS/RTP/SAVPF 109 9 0 8 126\n" + transport + "a=mid:0\na=rtpmap:109 opus/48000/2\n" +
		"a=rtpmap:126 telephone-event/8000\n" +
		"m=video 9 UDP/TLS/RTP/SAVPF 120 121 102\n" + transport + "a=mid:1\na=rtpmap:120 VP8/90000\n" +
		"a=rtcp-fb:120 nack\na=rtcp-fb:120 nack pli\na=rtpmap:121 rtx/90000\na=rtpmap:102 H264/90000\n" +
		"a=fmtp:102 packetization-mode=1;profile-level-id=42e01f\n" +
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\n" + transport + "a=mid:2\n"
}

// connectPage connects a new page whose packets the test writes.
func (c *call) connectPage(withVideo bool, profile dtls.SRTPProtectionProfile) *webrtctest.Peer {
	p := webrtctest.NewPeer(c.t, c.config.Listener.Addr())
	c.setPage(Page{SDP: browserOffer(1, p), Audio: true, Video: withVideo})
	m := c.pageAnswer().Media[0]
	p.Check(m.Ufrag, m.Pwd, true)
	must(c.t, p.Handshake(profile))
	eventually.True(c.t, soak.HangTimeout, "the transport is ready", c.ready)
	return p
}

const gcm = dtls.SRTP_AEAD_AES_128_GCM

// socket is one port of a phone.
type socket struct {
	*net.UDPConn
	t   testing.TB
	to  netip.AddrPort
	buf [2048]byte
}

func newSocket(t testing.TB, ip string) *socket {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(ip)})
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &socket{UDPConn: conn, t: t}
}

func (s *socket) Send(b []byte) {
	_, err := s.WriteToUDPAddrPort(b, s.to)
	must(s.t, err)
}

func (s *socket) Receive() []byte {
	must(s.t, s.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	n, err := s.Read(s.buf[:])
	must(s.t, err)
	return s.buf[:n]
}

type phone struct{ rtp, rtcp [len(kinds)]*socket }

func newPhone(t testing.TB) *phone {
	p := &phone{}
	for k := range kinds {
		p.rtp[k], p.rtcp[k] = newSocket(t, "127.0.0.1"), newSocket(t, "127.0.0.1")
	}
	return p
}

// sdp takes the formats and attributes of audio and, optionally, video, with | between lines.
func (p *phone) sdp(media ...string) []byte {
	s := "v=0|o=- 1 1 IN IP4 127.0.0.1|s=-|c=IN IP4 127.0.0.1|t=0 0|"
	port := func(s *socket) int { return s.LocalAddr().(*net.UDPAddr).Port }
	for k, m := range media {
		s += fmt.Sprintf("m=%s %d RTP/AVP %s|a=rtcp:%d|", kinds[k], port(p.rtp[k]), m, port(p.rtcp[k]))
	}
	return []byte(strings.ReplaceAll(s, "|", "\r\n"))
}

// dial offers to a new phone, which answers.
func (c *call) dial(media ...string) *phone {
	p := newPhone(c.t)
	for k, m := range c.offer().Media {
		p.rtp[k].to, p.rtcp[k].to = netip.AddrPortFrom(m.Addr, m.Port), m.RTCP()
	}
	must(c.t, c.SetAnswer(p.sdp(media...), Source{}))
	return p
}

const (
	pcmuWithEvents = "0 101|a=rtpmap:101 telephone-event/8000"
	vp8            = "96|a=rtpmap:96 VP8/90000"
)

// end is a page or a socket.
type end interface {
	Send([]byte)
	Receive() []byte
}

func send(e end, ssrc uint32, pt uint8, seq uint16, ts uint32, payload ...byte) {
	h := rtp.Header{Version: 2, PayloadType: pt, SequenceNumber: seq, Timestamp: ts, SSRC: ssrc}
	_ = h.SetExtension(1, []byte{'0'})
	b, _ := rtp.Packet{Header: h, Payload: payload}.Marshal()
	e.Send(b)
}

func receive(t testing.TB, e end) *rtp.Packet {
	t.Helper()
	for {
		if b := e.Receive(); !webrtc.IsRTCP(b) {
			p := &rtp.Packet{}
			must(t, p.Unmarshal(append([]byte(nil), b...)))
			return p
		}
	}
}

// receiveRTCP returns the next RTCP packet of a type.
func receiveRTCP[T rtcp.Packet](t testing.TB, e end) T {
	t.Helper()
	for hang := time.Now().Add(soak.HangTimeout); time.Now().Before(hang); {
		if b := e.Receive(); webrtc.IsRTCP(b) {
			packets, err := rtcp.Unmarshal(b)
			must(t, err)
			for _, p := range packets {
				if p, ok := p.(T); ok {
					return p
				}
			}
		}
	}
	var none T
	t.Fatalf("waited in vain for a %T", none)
	return none
}
