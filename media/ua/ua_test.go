package ua

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/packaging/soak"
)

func listen(t *testing.T, proxy *UA, handle func(dialog.Request)) *UA {
	t.Helper()
	cfg := Config{
		Account: dialog.Account{User: "web", Domain: "pbx.test", Password: "secret", Addr: netip.MustParseAddrPort("127.0.0.1:0")},
		Handle:  handle, Log: slog.New(slog.DiscardHandler),
	}
	if proxy != nil {
		cfg.Proxy, cfg.Account.Transport = proxy.Account().Addr.String(), sipmsg.UDP
	}
	u, err := Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = u.Close() })
	return u
}

func next[T any](t *testing.T, c chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(soak.HangTimeout):
		t.Fatal("nothing came")
		panic("not reached")
	}
}

// server returns a user agent and its requests, without retransmissions.
func server(t *testing.T) (*UA, chan dialog.Request) {
	requests := make(chan dialog.Request, 16)
	return listen(t, nil, func(r dialog.Request) { requests <- r }), requests
}

func respond(r dialog.Request, status int, headers ...string) {
	m := r.Response(status, "", "server")
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		m.AddNamed(name, value)
	}
	r.Respond(m)
}

func TestARegistrationIsMadeAndRemoved(t *testing.T) {
	registrar, requests := server(t)
	ctx, stop := context.WithCancel(t.Context())
	results := make(chan error, 4)
	u := listen(t, registrar, nil)
	go u.Register(ctx, func(err error) { results <- err })
	respond(next(t, requests), 423, "Min-Expires: 600")
	respond(next(t, requests), 401, `WWW-Authenticate: Digest realm="pbx.test", nonce="n", algorithm=AKAv1-MD5`, `WWW-Authenticate: Digest realm="pbx.test", nonce="m"`)
	r := next(t, requests)
	credentials, _ := r.Value(sipmsg.Authorization)
	if expires, _ := r.Value(sipmsg.Expires); expires != "600" || !strings.Contains(credentials, `nonce="m"`) {
		t.Errorf("the third REGISTER is\n%s", r.Bytes())
	}
	respond(r, 200)
	if err := next(t, results); err != nil {
		t.Error(err)
	}
	u.Reregister()
	respond(next(t, requests), 200)
	if err := next(t, results); err != nil || len(u.reregister) > 0 {
		t.Errorf("the early refresh: %v", err)
	}
	stop()
	if expires, _ := next(t, requests).Value(sipmsg.Expires); expires != "0" {
		t.Errorf("the last REGISTER has Expires: %s", expires)
	}
}

func TestASubscriptionThatIsLostIsMadeAgain(t *testing.T) {
	notifier, requests := server(t)
	events := make(chan string, 8)
	go listen(t, notifier, nil).Subscribe(t.Context(), Subscription{URI: "sip:alice@pbx.test", Event: "presence", Accept: "text/plain", Notify: func(body []byte, err error) {
		if err != nil {
			body = []byte("lost")
		}
		events <- string(body)
	}})
	first := next(t, requests)
	respond(first, 200, "Expires: 2", "Contact: "+notifier.Account().Contact(sipmsg.UDP))
	d := dialog.Dialog{
		CallID: first.CallID(), From: "<sip:alice@pbx.test>;tag=server", To: "sip:web@pbx.test", RemoteTag: first.FromTag(),
		Target: dialog.Contact(first.Message), Transport: sipmsg.UDP,
	}
	notify := notifier.Account().Request(&d, "NOTIFY")
	notify.AddNamed("Subscription-State", "active;expires=2")
	notify.SetBody("text/plain", []byte("open"))
	notifier.Send(notify, nil)
	if got := next(t, events); got != "open" {
		t.Fatalf("got %q", got)
	}
	respond(next(t, requests), 481) // the notifier was restarted
	if got := next(t, events); got != "lost" {
		t.Fatalf("got %q", got)
	}
	again := next(t, requests)
	for again.CallID() == first.CallID() { // a retransmission, which a 481 does not absorb
		again = next(t, requests)
	}
	if again.Method() != "SUBSCRIBE" || again.ToTag() != "" {
		t.Errorf("then comes\n%s", again.Bytes())
	}
}

func TestAnUnwantedAnswerIsDismissed(t *testing.T) {
	phone, requests := server(t)
	u := listen(t, nil, nil)
	d := u.Account().New("call", "", "sip:alice@"+phone.Account().Addr.String())
	invite := u.Account().Request(&d, "INVITE")
	invite.SetBody("application/sdp", []byte(strings.Repeat("a=long\r\n", 300))) // more than sipgo sends over UDP by itself
	u.Send(invite, func(r dialog.Response) {
		for _, m := range u.Account().Dismiss(invite, r.Message) {
			u.Send(m, nil)
		}
	})
	respond(next(t, requests), 200, "Contact: "+phone.Account().Contact(sipmsg.UDP))
	cseqs := map[string]uint32{}
	for range 2 {
		r := next(t, requests)
		if cseqs[r.Method()], _ = r.CSeq(); r.ToTag() != "server" || r.FromTag() != d.LocalTag {
			t.Errorf("outside the dialog:\n%s", r.Bytes())
		}
	}
	if cseqs["ACK"] != 1 || cseqs["BYE"] != 2 {
		t.Errorf("got %v", cseqs)
	}
}

func TestAMalformedAnswerCanStillBeDismissed(t *testing.T) {
	phone, requests := server(t)
	u := listen(t, nil, nil)
	d := u.Account().New("call", "", "sip:alice@"+phone.Account().Addr.String())
	responses := make(chan dialog.Response, 8)
	u.Send(u.Account().Request(&d, "INVITE"), func(r dialog.Response) { responses <- r })
	respond(next(t, requests), 200, "Contact: <sip:desk@192.0.2.9>", "Content-Type: application/sdp", "Content-Type: application/sdp")
	r := next(t, responses)
	for r.Status() == 100 {
		r = next(t, responses)
	}
	if got := d.Confirm(r.Message); r.Status() != 200 || got.RemoteTag != "server" || got.Target != "sip:desk@192.0.2.9" {
		t.Errorf("got\n%s", r.Bytes())
	}
}

func TestAnInviteEndsAlsoIfItsCancelCannotBeSent(t *testing.T) {
	phone, requests := server(t)
	u := listen(t, nil, nil)
	u.cancelTimeout = time.Millisecond
	d := u.Account().New("call", "", "sip:alice@"+phone.Account().Addr.String())
	invite, statuses := u.Account().Request(&d, "INVITE"), make(chan int, 16)
	u.Send(invite, func(r dialog.Response) { statuses <- r.Status() })
	respond(next(t, requests), 180)
	status := next(t, statuses)
	cancel := dialog.Cancel(invite)
	via, _ := cancel.Value(sipmsg.ViaHeader)
	cancel.Set(sipmsg.ViaHeader, strings.Replace(via, "UDP", "WS", 1))
	for u.Send(cancel, nil); status < 200; {
		status = next(t, statuses)
	}
	if status != 408 {
		t.Errorf("got %d, want 408", status)
	}
}

func TestAStrangersConnectionIsClosed(t *testing.T) {
	c, err := net.Dial("tcp", listen(t, nil, nil).Account().Addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(soak.HangTimeout))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want EOF", err)
	}
}

func TestARequestThatCannotBeSentGets503(t *testing.T) {
	u := listen(t, nil, nil)
	d := u.Account().New("call", "", "sip:alice@127.0.0.1;transport=ws")
	if r, err := u.Do(t.Context(), &d, u.Account().Request(&d, "OPTIONS")); err != nil || r.Status() != 503 || r.Source.IsValid() {
		t.Errorf("got %v, %v", r, err)
	}
}
