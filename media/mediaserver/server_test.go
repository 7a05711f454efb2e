package mediaserver

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/offer"
	"bellwether/media/ua"
	"bellwether/packaging/eventually"
)

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

// proxy stands for the proxy and the phones behind it, on real sockets. Its Contact and
// its Record-Route lead nowhere, so only Config.Proxy brings requests back.
type proxy struct {
	*testing.T
	ua       *ua.UA
	server   *Server
	admin    Admin
	requests chan *sipmsg.Message
	dialogs  int
}

func startProxy(t *testing.T, maxCalls int) *proxy {
	t.Parallel()
	p := &proxy{T: t, admin: Admin{Store: &kvtest.Store{}, Domain: domain}, requests: make(chan *sipmsg.Message, 100)}
	p.ua = must(ua.Listen(ua.Config{
		Account: dialog.Account{User: "20", Domain: domain, Addr: loopback}, Log: slog.New(slog.DiscardHandler),
		Handle: func(r dialog.Request) { r.Reply(200); p.requests <- r.Message },
	}))
	addr := p.ua.Account().Addr
	p.server = must(Start(Config{
		SIP: loopback, Proxy: addr.String(), Trusted: func(source netip.AddrPort) bool { return source == addr },
		Domain: domain, MaxCalls: maxCalls, Store: p.admin.Store,
	}))
	t.Cleanup(func() { p.server.Close(); _ = p.ua.Close() })
	must(p.admin.SetMailbox(t.Context(), owner, api.MailboxChange{Greeting: greeting}))
	return p
}

func receive[T any](t *testing.T, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(time.Minute):
		t.Fatal("nothing came")
	}
	return v
}

// send sends a first request, and returns its final response and its dialog.
func (p *proxy) send(method, uri string, complete func(*sipmsg.Message)) (*sipmsg.Message, dialog.Dialog) {
	p.dialogs++
	d := p.ua.Account().New(fmt.Sprint("call", p.dialogs), "Desk", uri)
	m := p.ua.Account().Request(&d, method)
	m.Set(sipmsg.Contact, "<sip:20@127.0.0.1:1;transport=tcp>")
	complete(m)
	final := make(chan *sipmsg.Message, 100)
	p.ua.Send(m, func(r dialog.Response) {
		if r.Status() >= 200 {
			final <- r.Message
		}
	})
	response := receive(p.T, final)
	return response, d.Confirm(response)
}

func (p *proxy) host() string { return p.server.Addr().String() }

// call sends an INVITE. If it is answered, the caller sends a tone until the test ends.
func (p *proxy) call(uri string) (int, *dialog.Dialog) {
	socket := must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback)))
	p.Cleanup(func() { _ = socket.Close() })
	response, d := p.send("INVITE", uri, func(m *sipmsg.Message) {
		m.SetBody(sdp.ContentType, fmt.Appendf(nil, "v=0\r\nc=IN IP4 127.0.0.1\r\nm=audio %d RTP/AVP 8\r\n", socket.LocalAddr().(*net.UDPAddr).Port))
	})
	if response.Status() != 200 {
		return response.Status(), nil
	}
	p.ua.Send(p.ua.Account().ACK(&d, d.CSeq), nil)
	answer := must(offer.Parse(response.Body())).Media[0]
	go func() { // one packet for each of the server's
		audio := g711.PCMA.Encode(nil, ivrtest.Tone(800, 20*time.Millisecond))
		for h := (rtp.Header{Version: 2, PayloadType: 8}); ; h.Timestamp += 160 {
			if _, err := socket.Read(make([]byte, 1500)); err != nil {
				return
			}
			_, _ = socket.WriteToUDPAddrPort(must((&rtp.Packet{Header: h, Payload: audio}).Marshal()), netip.AddrPortFrom(answer.Addr, answer.Port))
		}
	}()
	return 200, &d
}

func (p *proxy) expect(text string) {
	p.Helper()
	if m := receive(p.T, p.requests); !strings.Contains(string(m.Bytes()), text) {
		p.Fatalf("%q is missing in\n%s", text, m.Bytes())
	}
}

// awaitChunk returns when 7 s of a message are stored.
func (p *proxy) awaitChunk(before int) {
	eventually.True(p, time.Minute, "audio is stored", func() bool {
		return strings.Count(strings.Join(p.admin.Store.(*kvtest.Store).Keys(), " ")+" ", "/0 ") > before
	})
}

func (p *proxy) expectMessage() api.VoiceMessage {
	p.Helper()
	b := must(p.admin.Mailbox(p.Context(), owner))
	if len(b.Messages) != 1 {
		p.Fatalf("the mailbox is %+v", b)
	}
	m := b.Messages[0]
	audio := ivrtest.Describe(must(wav.Decode(must(p.admin.VoiceMessage(p.Context(), owner, m.ID)), time.Hour)))
	if !strings.HasPrefix(audio, "[800 Hz") || m.Seconds < 7 || m.From != "Desk <sip:20@example.org>" || m.Heard {
		p.Errorf("the message is %+v, with %s", m, audio)
	}
	return m
}

func TestAMessageIsRecorded(t *testing.T) {
	p := startProxy(t, 0)
	_, d := p.call(DepositURI(p.host(), owner, 486))
	p.awaitChunk(1)
	if got := p.server.Stats(); got != (Stats{Calls: 1}) {
		t.Errorf("got %+v", got)
	}
	p.ua.Send(p.ua.Account().Request(d, "BYE"), nil)
	eventually.True(p, time.Minute, "the message is stored", func() bool { return p.server.Stats().Recorded == 1 })
	p.expectMessage()
}

func TestCloseKeepsARecordingThatBeganAtTheAttendant(t *testing.T) {
	p := startProxy(t, 0)
	must(p.admin.SetAttendant(t.Context(), "1000", api.AttendantChange{Menu: []byte(menu), Files: map[string][]byte{"a.wav": greeting}}))
	_, d := p.call(AttendantURI(p.host(), "sip:1000@"+domain))
	info := p.ua.Account().Request(d, "INFO")
	info.SetBody("application/dtmf-relay", []byte("Signal=1\r\n"))
	p.ua.Send(info, nil)
	p.awaitChunk(2)
	p.server.Close()
	p.expectMessage()
	p.expect("BYE sip:20@127.0.0.1:1")
}

func TestCallsAreRefusedWithoutAnswering(t *testing.T) {
	p := startProxy(t, 0)
	for uri, want := range map[string]int{
		DepositURI(p.host(), "sip:1002@"+domain, 408): 404,
		DepositURI(p.host(), "audio/x/0", 408):        404,
		AttendantURI(p.host(), owner):                 404,
		"sip:1001@" + p.host():                        404,
		RetrievalURI(p.host()):                        403,
	} {
		if got, _ := p.call(uri); got != want {
			t.Errorf("%s got %d, want %d", uri, got, want)
		}
	}
}

func TestCallsAreBounded(t *testing.T) {
	p := startProxy(t, 1)
	for _, want := range []int{200, 486} {
		if got, _ := p.call(LoginURI(p.host())); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}

// lines is a log whose lines can be waited for.
type lines chan string

func (l lines) Write(b []byte) (int, error) { l <- string(b); return len(b), nil }

func TestAnotherSourceIsNotServed(t *testing.T) {
	p := startProxy(t, 0)
	log := make(lines, 10)
	server := must(Start(Config{
		SIP: loopback, Trusted: func(netip.AddrPort) bool { return false }, Store: p.admin.Store, Log: slog.New(slog.NewTextHandler(log, nil)),
	}))
	defer server.Close()
	d := p.ua.Account().New("stranger", "", LoginURI(server.Addr().String()))
	responses := make(chan int, 100)
	p.ua.Send(p.ua.Account().Request(&d, "OPTIONS"), func(r dialog.Response) { responses <- r.Status() })
	if line := receive(t, log); !strings.Contains(line, p.ua.Account().Addr.String()) {
		t.Errorf("logged %s", line)
	}
	if status, _ := p.call(DepositURI(p.host(), owner, 408)); status != 200 || len(responses) > 0 {
		t.Errorf("the trusting server responded with %d, and the other one %d times", status, len(responses))
	}
}
