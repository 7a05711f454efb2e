package mediaserver

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/offer"
	"bellwether/packaging/eventually"
)

const (
	loginURI   = "sip:voicemail@" + domain + ";prompt=mailbox"
	depositURI = "sip:voicemail@" + domain + ";cause=486;target="
	menuURI    = "sip:attendant@" + domain + ";target="
	target     = "sip%3A1001%40" + domain
)

var (
	loopback = netip.MustParseAddrPort("127.0.0.1:0")
	desk     = dialog.Account{User: "20", Domain: domain, Addr: netip.MustParseAddrPort("192.0.2.20:5060")}
	trusted  = transaction.Peer{Group: 1, InProcess: true}
)

// proxy stands for the proxy and the phones behind it, and is the Env of the server's
// transaction layer. RTP is on real sockets.
type proxy struct {
	*testing.T
	server              *Server
	layer               *transaction.Layer
	admin               Admin
	from                transaction.Peer
	events              chan func()
	requests, responses chan *sipmsg.Message
	spoken              chan struct{} // a caller has sent three seconds
	dialogs             int
}

func startProxy(t *testing.T, cfg Config) *proxy {
	t.Parallel()
	p := &proxy{
		T: t, admin: Admin{Store: &kvtest.Store{}, Domain: domain}, from: trusted, events: make(chan func(), 1000),
		requests: make(chan *sipmsg.Message, 100), responses: make(chan *sipmsg.Message, 100), spoken: make(chan struct{}, 100),
	}
	cfg.Domain, cfg.RTP, cfg.Store = domain, loopback.Addr(), p.admin.Store
	cfg.Admit = func(_ *sipmsg.Message, from transaction.Peer) bool { return from == trusted }
	cfg.NextHop = func(*sipmsg.Message) (transaction.Peer, bool) { return trusted, true }
	p.server = must(Start(cfg))
	p.layer = transaction.New(transaction.Config{SentBy: func(transaction.Peer) string { return Host }, Secret: []byte("secret")}, p, p.server)
	go func() {
		for fn := <-p.events; fn != nil; fn = <-p.events {
			fn()
		}
	}()
	t.Cleanup(func() { p.server.Close(); p.Post(nil) })
	must(p.admin.SetMailbox(t.Context(), owner, api.MailboxChange{Greeting: greeting}))
	return p
}

func (p *proxy) Now() time.Time { return time.Now() }
func (p *proxy) Post(fn func()) { p.events <- fn }

func (p *proxy) After(d time.Duration, fn func()) func() {
	t := time.AfterFunc(d, func() { p.Post(fn) })
	return func() { t.Stop() }
}

func (p *proxy) Send(_ transaction.Peer, raw []byte) {
	if m := must(sipmsg.Parse(raw)); m.IsRequest() {
		p.layer.Receive(m.Response(200, "", ""), trusted)
		p.requests <- m
	} else if m.Status() >= 200 {
		p.responses <- m
	}
}

func (p *proxy) deliver(m *sipmsg.Message) {
	from := p.from
	p.Post(func() { p.layer.Receive(must(sipmsg.Parse(m.Bytes())), from) })
}

func receive[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(time.Minute):
		t.Fatal("nothing came")
	}
	return v
}

// call sends an INVITE. If it is answered, the caller sends a tone until the test ends.
func (p *proxy) call(uri string, replaces ...string) (*sipmsg.Message, *dialog.Dialog) {
	socket := must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback)))
	p.Cleanup(func() { _ = socket.Close() })
	p.dialogs++
	d := desk.New(fmt.Sprint("call", p.dialogs), "Desk", uri)
	m := desk.Request(&d, "INVITE")
	for _, value := range replaces {
		m.AddNamed("Replaces", value)
	}
	m.SetBody(sdp.ContentType, fmt.Appendf(nil, "v=0\r\nc=IN IP4 127.0.0.1\r\nm=audio %d RTP/AVP 8\r\n", socket.LocalAddr().(*net.UDPAddr).Port))
	p.deliver(m)
	response := receive(p.T, p.responses)
	for response.CallID() != d.CallID {
		response = receive(p.T, p.responses)
	}
	if response.Status() != 200 {
		return response, nil
	}
	d = d.Confirm(response)
	p.deliver(desk.ACK(&d, d.CSeq))
	answer := must(offer.Parse(response.Body())).Media[0]
	go func() { // one packet for each of the server's
		audio := g711.PCMA.Encode(nil, ivrtest.Tone(800, 20*time.Millisecond))
		for h := (rtp.Header{Version: 2, PayloadType: 8}); ; h.Timestamp += 160 {
			if _, err := socket.Read(make([]byte, 1500)); err != nil {
				return
			}
			_, _ = socket.WriteToUDPAddrPort(must((&rtp.Packet{Header: h, Payload: audio}).Marshal()), netip.AddrPortFrom(answer.Addr, answer.Port))
			if h.Timestamp == 3*g711.Rate {
				p.spoken <- struct{}{}
			}
		}
	}()
	return response, &d
}

func (p *proxy) has(m *sipmsg.Message, text string) {
	if p.Helper(); !strings.Contains(string(m.Bytes()), text) {
		p.Errorf("%q is missing in\n%s", text, m.Bytes())
	}
}

func (p *proxy) expectStatus(want int, uri string, replaces ...string) {
	p.Helper()
	if got, _ := p.call(uri, replaces...); got.Status() != want {
		p.Errorf("%s got %d, want %d", uri, got.Status(), want)
	}
}

func (p *proxy) expectMessage() {
	p.Helper()
	b := must(p.admin.Mailbox(p.Context(), owner))
	if len(b.Messages) != 1 {
		p.Fatalf("the mailbox is %+v", b)
	}
	m := b.Messages[0]
	audio := ivrtest.Describe(must(wav.Decode(must(p.admin.VoiceMessage(p.Context(), owner, m.ID)), time.Hour)))
	if !strings.HasPrefix(audio, "[800 Hz") || m.From != "Desk <sip:20@example.org>" || m.Heard {
		p.Errorf("the message is %+v, with %s", m, audio)
	}
}

func TestAMessageIsRecorded(t *testing.T) {
	p := startProxy(t, Config{})
	_, d := p.call(depositURI + target)
	if receive(t, p.spoken); p.server.Stats() != (Stats{Calls: 1}) {
		t.Errorf("got %+v", p.server.Stats())
	}
	p.deliver(desk.Request(d, "BYE"))
	eventually.True(t, time.Minute, "the message is stored", func() bool { return p.server.Stats() == Stats{Recorded: 1} })
	p.expectMessage()
}

//test:long
func TestCloseKeepsARecordingThatBeganAtTheAttendant(t *testing.T) {
	p := startProxy(t, Config{})
	must(p.admin.SetAttendant(t.Context(), "1000", api.AttendantChange{Menu: []byte(menu), Files: map[string][]byte{"a.wav": greeting}}))
	_, d := p.call(menuURI + "sip%3A1000%40" + domain)
	info := desk.Request(d, "INFO")
	info.SetBody("application/dtmf-relay", []byte("Signal=1\r\n"))
	p.deliver(info)
	receive(t, p.spoken)
	p.server.Close()
	p.expectMessage()
	p.has(receive(t, p.requests), "BYE sip:20@")
	p.expectStatus(503, loginURI)
}

func TestCallsAreRefusedWithoutAnswering(t *testing.T) {
	p := startProxy(t, Config{})
	for _, uri := range []string{depositURI + "sip%3A1002%40" + domain, depositURI + "audio%2Fx%2F0", menuURI + target, owner} {
		p.expectStatus(404, uri)
	}
	p.expectStatus(403, "sip:voicemail@"+domain)
}

func TestCallsAreBounded(t *testing.T) {
	p := startProxy(t, Config{MaxCalls: 1})
	p.expectStatus(200, loginURI)
	p.expectStatus(486, loginURI)
}

func TestARefusedCallIsReportedForTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := newCalls(1, slog.New(slog.DiscardHandler))
		var got []bool
		for _, pause := range []time.Duration{0, refusalMemory - time.Second} {
			table.reserve()
			time.Sleep(pause)
			got = append(got, table.refusedLately())
		}
		time.Sleep(time.Second)
		if got = append(got, table.refusedLately()); !slices.Equal(got, []bool{false, true, false}) {
			t.Errorf("a refusal is reported at the limit, beyond it, and later: %v", got)
		}
	})
}

func TestAnotherSourceIsNotServed(t *testing.T) {
	p := startProxy(t, Config{})
	p.from.Group++
	p.expectStatus(403, loginURI)
}

func TestResponsesInACluster(t *testing.T) {
	p := startProxy(t, Config{MaxCalls: 1, RecordRoute: "<sip:token@media.invalid;lr>"})
	ok, _ := p.call(depositURI + target)
	p.has(ok, "Record-Route: <sip:token@")
	p.has(ok, "P-Asserted-Identity: <sip:voicemail@example.org>")
	p.expectStatus(503, depositURI+target)
	p.expectStatus(486, loginURI)
}

func TestTheSuccessorEndsAReplacedCall(t *testing.T) {
	withVenue(t, func(v *venue) {
		first := v.dial(openRoom, colleague, "PCMA")
		second := v.invite(netip.AddrPortFrom(desk.Addr.Addr(), 6000), openRoom, colleague, "PCMA", first)
		v.failOver()
		time.Sleep(time.Second)
		second.acknowledge()
		time.Sleep(time.Second)
		_, firstEnded := first.take()
		if _, secondEnded := second.take(); !firstEnded || secondEnded {
			t.Errorf("the replaced call has ended: %t; the new one: %t", firstEnded, secondEnded)
		}
	})
}

func TestACallIsReplaced(t *testing.T) {
	p := startProxy(t, Config{})
	_, d := p.call(depositURI + target)
	replaces := d.CallID + ";from-tag=" + d.LocalTag + ";to-tag="
	p.expectStatus(481, loginURI, replaces+"other")
	p.expectStatus(200, loginURI, replaces+d.RemoteTag)
	p.has(receive(t, p.requests), "Call-ID: "+d.CallID)
}
