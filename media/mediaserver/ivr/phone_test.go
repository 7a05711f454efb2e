package ivr

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
)

var (
	serverAddr = netip.MustParseAddrPort("192.0.2.1:20000")
	phoneAddr  = netip.MustParseAddrPort("10.0.0.7:4000")
)

func description(formats string, attributes ...string) string {
	return "v=0\r\no=- 1 1 IN IP4 10.0.0.7\r\ns=-\r\nc=IN IP4 10.0.0.7\r\nt=0 0\r\nm=audio 4000 RTP/AVP " + formats +
		"\r\na=rtpmap:96 telephone-event/8000\r\n" + strings.Join(attributes, "\r\n")
}

// phone is the far end of a Session, without sockets and in virtual time.
type phone struct {
	*testing.T
	session   *Session
	cause     chan string
	responses chan *sipmsg.Message
	requests  chan sent
	cseq      int
	deliver   udp.Handler
	source    netip.Addr // of its SIP, as the proxy states it
	records   memoryRecords
	stop      context.CancelFunc // the server
	events    chan func()        // of the shard

	mu       sync.Mutex
	received []rtp.Packet
	at       netip.AddrPort // where the last one went
	closed   bool
}

type sent struct {
	*sipmsg.Message
	respond func(dialog.Response)
}

func (s sent) reply(status int, body string) {
	m := s.Response(status, "", "")
	if body != "" {
		m.SetBody(sdp.ContentType, []byte(body))
	}
	s.respond(dialog.Response{Message: m})
	synctest.Wait()
}

func withPhone(t *testing.T, test func(*phone)) {
	synctest.Test(t, func(t *testing.T) {
		p := &phone{T: t, cause: make(chan string, 1), responses: make(chan *sipmsg.Message, 100), requests: make(chan sent, 100)}
		p.events = make(chan func(), 1000)
		go func() {
			for {
				select {
				case fn := <-p.events:
					fn()
				case <-t.Context().Done():
					return
				}
			}
		}()
		test(p)
		p.session.Hangup("the test has ended")
		time.Sleep(time.Minute)
		if synctest.Wait(); !p.closed {
			t.Error("the RTP socket is still open")
		}
		if left := p.records.Load(""); len(left) > 0 {
			t.Errorf("%d records are left", len(left))
		}
	})
}

func (p *phone) Post(fn func())          { p.events <- fn }
func (p *phone) Hold(string) func(error) { return func(error) {} }

func (p *phone) After(d time.Duration, fn func()) func() {
	t := time.AfterFunc(d, func() { p.Post(fn) })
	return func() { t.Stop() }
}

func (p *phone) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	p.requests <- sent{m, func(r dialog.Response) { p.Post(func() { respond(r) }) }}
}

func (p *phone) inShard(fn func()) {
	p.Post(fn)
	synctest.Wait()
}

func (p *phone) endpoint(at netip.Addr) *Endpoint {
	e := &Endpoint{
		Public: at, Records: &p.records, Log: slog.New(slog.DiscardHandler), Serving: func() bool { return true },
		Listen: func(h udp.Handler) (Socket, error) { p.deliver = h; return p, nil }, Destinations: stream.Destinations{Own: at},
	}
	e.Context, p.stop = context.WithCancel(p.Context())
	return e
}

func (p *phone) Addr() netip.AddrPort { return serverAddr }

func (p *phone) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
}

func (p *phone) WriteTo(datagram []byte, to netip.AddrPort) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var packet rtp.Packet
	err := packet.Unmarshal(datagram)
	p.received, p.at = append(p.received, *packet.Clone()), to
	return err
}

// listen returns the packets of the next while, and their destination.
func (p *phone) listen(d time.Duration) ([]rtp.Packet, netip.AddrPort) {
	synctest.Wait()
	p.mu.Lock()
	p.received = nil
	p.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.received, p.at
}

func (p *phone) request(method, body string, headers ...string) dialog.Request {
	if method != "ACK" {
		p.cseq++
	}
	tag := ""
	if p.session != nil {
		tag = ";tag=" + p.session.ID().ToTag
	}
	if strings.HasPrefix(body, "v=0") {
		headers = append(headers, "Content-Type: application/sdp")
	}
	m, err := sipmsg.Parse(fmt.Appendf(nil, "%s sip:media@192.0.2.1 SIP/2.0\r\nVia: SIP/2.0/UDP 10.0.0.7;branch=z9hG4bK%d\r\n"+
		"From: <sip:7@example.org>;tag=7\r\nTo: <sip:1@example.org>%s\r\nCall-ID: c\r\nCSeq: %[2]d %[1]s\r\n%[4]s\r\nContent-Length: %d\r\n\r\n%s",
		method, p.cseq, tag, strings.Join(append(headers, "Contact: <sip:7@10.0.0.7>"), "\r\n"), len(body), body))
	if err != nil {
		p.Fatal(err)
	}
	sdp.SetSource(m, p.source)
	return dialog.Request{Message: m, Respond: func(r *sipmsg.Message) { p.responses <- r }}
}

// invite returns the response to a first INVITE.
func (p *phone) invite(dialogue func(Call), body string, headers ...string) *sipmsg.Message {
	r := p.request("INVITE", body, headers...)
	p.session = p.endpoint(serverAddr.Addr()).NewSession(Service{})
	p.inShard(func() { p.session.Answer(p, r) })
	go func() { p.cause <- p.session.Run(dialogue) }()
	return <-p.responses
}

// connect establishes a call with PCMU.
func (p *phone) connect(dialogue func(Call), headers ...string) *sipmsg.Message {
	ok := p.invite(dialogue, description("0 96"), headers...)
	p.ack("")
	return ok
}

func (p *phone) ack(body string) {
	p.inShard(func() { p.session.Handle(p.request("ACK", body)) })
}

func (p *phone) send(method, body string, headers ...string) *sipmsg.Message {
	p.inShard(func() { p.session.Handle(p.request(method, body, headers...)) })
	return <-p.responses
}

func (p *phone) has(m *sipmsg.Message, texts ...string) {
	p.Helper()
	for _, text := range texts {
		if !strings.Contains(string(m.Bytes()), text) {
			p.Errorf("%q is missing in\n%s", text, m.Bytes())
		}
	}
}

func (p *phone) rtp(from netip.AddrPort, h rtp.Header, payload []byte) {
	h.Version = 2
	datagram, _ := (&rtp.Packet{Header: h, Payload: payload}).Marshal()
	p.deliver(datagram, from)
}

// keepTalking sends a packet every ten seconds until the call ends.
func (p *phone) keepTalking() {
	go func() {
		for !(Call{Line: p.session}).Ended() {
			p.rtp(phoneAddr, rtp.Header{}, make([]byte, frameSamples))
			time.Sleep(10 * time.Second)
		}
	}()
}

func wait(c Call) { <-c.Done() }

func toneIn(law g711.Law, d time.Duration) []byte {
	pcm := make([]int16, int(d.Seconds()*g711.Rate))
	tone.NewGenerator(440, 8000).Fill(pcm)
	return law.Encode(nil, pcm)
}
