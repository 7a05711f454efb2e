// Package watcher is a phone with a lamp, for tests with real nodes. It is busy for every call.
//
// It refreshes nothing by itself, which would hide a lost subscription. It subscribes again only
// when a NOTIFY ends its subscription with the reason deactivated or timeout.
package watcher

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Phone shows the NOTIFYs of its subscription, or without one the unsolicited ones.
type Phone struct {
	t            *testing.T
	ua           *ua.UA
	registration dialog.Dialog

	mu                 sync.Mutex
	event, uri, callID string // of the subscription
	cseq               uint32
	body               string
	deactivations      int
}

// Start registers a phone over UDP.
func Start(t *testing.T, user, domain string, local netip.Addr, proxy netip.AddrPort) *Phone {
	t.Helper()
	p := &Phone{t: t}
	var err error
	p.ua, err = ua.Listen(ua.Config{
		Account: dialog.Account{
			User: user, Domain: domain, AuthUser: user + "@" + domain, Password: e2e.Password, Addr: netip.AddrPortFrom(local, 0), Transport: sipmsg.UDP,
		},
		Proxy: proxy.String(), Handle: p.handle, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.ua.Close() })
	p.registration = p.ua.Account().New(rand.Text(), "", p.ua.Account().AOR())
	p.Register()
	return p
}

// Register refreshes the registration.
func (p *Phone) Register() {
	p.t.Helper()
	m := p.ua.Account().Request(&p.registration, "REGISTER")
	m.SetRequestURI("sip:" + p.ua.Account().Domain)
	if err := p.do(&p.registration, m); err != nil {
		p.t.Fatal(err)
	}
}

func (p *Phone) do(d *dialog.Dialog, m *sipmsg.Message) error {
	m.Set(sipmsg.Expires, "3600")
	r, err := p.ua.Do(p.t.Context(), d, m)
	if err == nil && r.Status() != 200 {
		err = fmt.Errorf("the %s of %s got %d", m.Method(), p.ua.Account().User, r.Status())
	}
	return err
}

// Subscribe begins a subscription, and forgets the one before.
func (p *Phone) Subscribe(event, uri string) error {
	d := p.ua.Account().New(rand.Text(), "", uri)
	p.mu.Lock()
	p.event, p.uri, p.callID, p.cseq = event, uri, d.CallID, 0
	p.mu.Unlock()
	m := p.ua.Account().Request(&d, "SUBSCRIBE")
	m.Add(sipmsg.Event, event)
	return p.do(&d, m)
}

func (p *Phone) handle(r dialog.Request) {
	switch r.Method() {
	case "ACK":
	case "NOTIFY":
		r.Reply(p.notified(r.Message))
	default:
		r.Reply(486)
	}
}

func (p *Phone) notified(m *sipmsg.Message) (status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cseq, _ := m.CSeq()
	switch state := strings.Join(slices.Collect(m.Named("Subscription-State")), ""); {
	case p.callID == "" && m.ToTag() == "":
		p.body = string(m.Body())
	case m.CallID() != p.callID:
		return 481
	case cseq <= p.cseq:
		return 500
	case strings.HasSuffix(state, "=deactivated"), strings.HasSuffix(state, "=timeout"):
		if strings.HasSuffix(state, "=deactivated") {
			p.deactivations++
		}
		event, uri := p.event, p.uri
		go func() { _ = p.Subscribe(event, uri) }() // after a failure the lamp stays as it is
	default:
		p.cseq, p.body = cseq, string(m.Body())
	}
	return 200
}

// Deactivations counts the subscriptions that have ended with the reason deactivated.
func (p *Phone) Deactivations() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.deactivations
}

// Shows waits until the latest NOTIFY has a text.
func (p *Phone) Shows(text string) {
	p.t.Helper()
	eventually.NoError(p.t, soak.HangTimeout, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !strings.Contains(p.body, text) {
			return fmt.Errorf("the phone of %s with the subscription %q shows %q, want %q", p.ua.Account().User, p.event, p.body, text)
		}
		return nil
	})
}
