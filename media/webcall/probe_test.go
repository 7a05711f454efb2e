package webcall

import (
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
)

func TestAnOutageNeedsEvidenceAndEndsWithAResponse(t *testing.T) {
	const silence, noConnection = 0, -1
	for _, tt := range []struct {
		name         string
		first, then  int32 // the responses to OPTIONS
		registration error
		want         string
	}{
		{"any response will do", 200, 503, nil, ""},
		{"the server falls silent", 404, silence, nil, "does not respond"},
		{"the server ignores OPTIONS", silence, silence, nil, ""},
		{"the server ignores REGISTER too", silence, silence, ua.ErrUnreachable, "does not respond"},
		{"the connection is refused", noConnection, noConnection, nil, "cannot be reached"},
		{"the password is wrong", 401, 401, ua.ErrCredentials, "password"},
		{"only REGISTER needs the password", 200, 200, ua.ErrCredentials, ""},
		{"the account has too many contacts", 401, 401, errors.New("403"), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var p serverProbe
				var server atomic.Int32
				server.Store(tt.first)
				p.registered(tt.registration)
				time.Sleep(time.Second)
				account := dialog.Account{User: "web", Domain: "pbx.test", Addr: netip.MustParseAddrPort("192.0.2.1:7060")}
				go p.run(t.Context(), slog.New(slog.DiscardHandler), account, func(m *sipmsg.Message, respond func(dialog.Response)) {
					if status := int(server.Load()); status == noConnection {
						respond(dialog.Response{Message: m.Response(503, "connection refused", "")})
					} else if status != silence {
						respond(dialog.Response{Message: m.Response(status, "", ""), Source: netip.MustParseAddr("192.0.2.2")})
					}
				})
				time.Sleep(time.Second)
				server.Store(tt.then)
				time.Sleep(20 * time.Second)
				if got := p.outage(); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				if server.Store(401); errors.Is(tt.registration, ua.ErrCredentials) {
					p.registered(nil)
				}
				if time.Sleep(2 * time.Second); p.outage() != "" {
					t.Errorf("the outage goes on: %s", p.outage())
				}
			})
		})
	}
}

func TestAServerThatMayNotKnowTheAccountIsNotProbedAgain(t *testing.T) {
	for _, tt := range []struct {
		name          string
		status        int
		registrations []error
		again         bool
	}{
		{"the account is registered", 401, []error{nil}, true},
		{"the account is refused", 401, []error{nil, ua.ErrCredentials}, false},
		{"nothing vouches for the account", 401, nil, false},
		{"the server trusts the address", 200, nil, true},
	} {
		var p serverProbe
		p.received(time.Now(), dialog.Response{Message: sipmsg.NewRequest("OPTIONS", "sip:pbx.test").Response(tt.status, "", ""), Source: netip.MustParseAddr("192.0.2.2")})
		for _, err := range tt.registrations {
			p.registered(err)
		}
		if p.begin(time.Now().Add(time.Hour), time.Now()) != tt.again {
			t.Errorf("%s: a further probe is not %v", tt.name, tt.again)
		}
	}
}

func TestARefusedAccountIsAnOutageOnceACallIsRefusedToo(t *testing.T) {
	forbidden := errors.New("403")
	for name, end := range map[string]func(*serverProbe){
		"a registration":    func(p *serverProbe) { p.registered(nil) },
		"a call that rings": func(p *serverProbe) { p.called(480) },
		"time":              func(*serverProbe) { time.Sleep(refusalMemory) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var p serverProbe
			p.registered(forbidden)
			before := p.outage()
			p.called(403)
			during := p.outage()
			if end(&p); before != "" || !strings.Contains(during, "refuses the registration and the calls") || p.outage() != "" {
				t.Errorf("the outages are %q, %q, and after %s %q", before, during, name, p.outage())
			}
		})
	}
}
