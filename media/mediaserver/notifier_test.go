package mediaserver

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/packaging/virtualtime"
)

// lamp is a phone of owner at a notifier, in virtual time.
type lamp struct {
	*testing.T
	*notifier
	admin    Admin
	mem      kvtest.Store
	notifies chan *sipmsg.Message
	status   int // of its responses
	phone    dialog.Account
}

func withLamp(t *testing.T, test func(*lamp)) {
	virtualtime.Test(t, func(t *testing.T) {
		l := &lamp{T: t, notifies: make(chan *sipmsg.Message, 100), status: 200}
		l.admin, l.phone = Admin{Store: &l.mem, Domain: domain}, dialog.Account{User: "1001", Domain: domain, Addr: netip.MustParseAddrPort("192.0.2.7:5060")}
		must(l.admin.SetMailbox(t.Context(), "1001", api.MailboxChange{}))
		l.notifier = newNotifier(l.phone, func(m *sipmsg.Message, respond func(dialog.Response)) {
			l.notifies <- m
			go respond(dialog.Response{Message: m.Response(l.status, "", "")})
		}, &l.mem, slog.New(slog.DiscardHandler))
		defer l.close()
		test(l)
	})
}

// request sends a SUBSCRIBE of a dialog, and returns the response.
func (l *lamp) request(d *dialog.Dialog, identity, event, expires string) (response *sipmsg.Message) {
	m := l.phone.Request(d, "SUBSCRIBE")
	m.Add(sipmsg.Event, event)
	m.Add(sipmsg.Expires, expires)
	if identity != "" {
		m.Add(sipmsg.PAssertedIdentity, "<tel:+4930123>, <"+identity+">")
	}
	l.subscribe(dialog.Request{Message: m, Respond: func(r *sipmsg.Message) { response = r }})
	d.RemoteTag = response.ToTag()
	synctest.Wait()
	return response
}

func (l *lamp) start() *dialog.Dialog {
	d := l.phone.New("call", "", owner)
	l.request(&d, owner, eventPackage, "3600")
	return &d
}

// expect compares the NOTIFYs since the last call, each as its state and its counts.
func (l *lamp) expect(want ...string) {
	l.Helper()
	synctest.Wait()
	var got []string
	for range len(l.notifies) {
		m := <-l.notifies
		body := strings.Fields(string(m.Body()))
		got = append(got, fmt.Sprint(slices.Collect(m.Named("Subscription-State"))[0], " ", body[1], " ", body[5]))
	}
	if !slices.Equal(got, want) {
		l.Errorf("got the NOTIFYs %q, want %q", got, want)
	}
}

func (l *lamp) deposit(id string, ttl time.Duration) {
	must(0, l.mem.Put(l.Context(), owner, kv.Record{Name: VoicemailPrefix + "message/" + id, Value: []byte("{}"), TTL: ttl}))
	l.changed(owner)
}

// RFC 3842 (§3.8): a subscriber is told the summary at once, and each change of it.
func TestASubscriptionFollowsTheMailbox(t *testing.T) {
	withLamp(t, func(l *lamp) {
		d := l.start()
		l.expect("active;expires=600 no 0/0")
		l.changed(owner)
		l.expect()
		time.Sleep(time.Minute)
		l.deposit("a", time.Minute)
		l.expect("active;expires=540 yes 1/0")

		time.Sleep(8 * time.Minute)
		if granted, _ := l.request(d, "", eventPackage, "120").Value(sipmsg.Expires); granted != "120" {
			t.Errorf("granted %s s", granted)
		}
		l.expect("active;expires=120 yes 1/0", "active;expires=120 no 0/0")
		time.Sleep(119 * time.Second)
		l.expect()
		time.Sleep(time.Second)
		l.expect("terminated;reason=timeout no 0/0")
		if status := l.request(d, "", eventPackage, "120").Status(); status != 481 || l.count() != 0 {
			t.Errorf("status %d and %d subscriptions after the expiry", status, l.count())
		}
	})
}

func TestAChangeOutlastsAFailingStore(t *testing.T) {
	withLamp(t, func(l *lamp) {
		l.start()
		l.mem.Fail(errors.New("down"), nil)
		l.deposit("a", 0)
		l.expect("active;expires=600 no 0/0")
		l.mem.Fail(nil, nil)
		time.Sleep(rereadInterval)
		l.expect("active;expires=595 yes 1/0")
	})
}

func TestASubscriptionEnds(t *testing.T) {
	for want, end := range map[string]func(*lamp, *dialog.Dialog){
		"terminated;reason=timeout no 0/0":     func(l *lamp, d *dialog.Dialog) { l.request(d, "", eventPackage, "0") },
		"terminated;reason=deactivated no 0/0": func(l *lamp, _ *dialog.Dialog) { l.close() },
		"terminated;reason=noresource no 0/0": func(l *lamp, _ *dialog.Dialog) {
			must(0, l.admin.RemoveMailbox(l.Context(), owner))
			l.changed(owner)
		},
		"active;expires=600 yes 1/0": func(l *lamp, _ *dialog.Dialog) { l.status = 481; l.deposit("a", 0) },
	} {
		withLamp(t, func(l *lamp) {
			d := l.start()
			<-l.notifies
			end(l, d)
			if l.expect(want); l.count() != 0 {
				t.Errorf("the subscription is left after %s", want)
			}
		})
	}
}

func TestSubscriptionsOfAMailboxAreBounded(t *testing.T) {
	withLamp(t, func(l *lamp) {
		first := l.start()
		for range maxPerMailbox {
			l.start()
		}
		if status := l.request(first, "", eventPackage, "60").Status(); status != 481 || l.count() != maxPerMailbox {
			t.Errorf("the oldest got %d, with %d subscriptions", status, l.count())
		}
	})
}

func TestWhoMaySubscribe(t *testing.T) {
	const other = "sip:1002@" + domain
	for _, tt := range []struct {
		to, identity, event string
		want                int
	}{
		{"sip:1001@192.0.2.1", owner, eventPackage + ";id=1", 200},
		{"sip:*97@" + domain, owner, eventPackage, 200},
		{RetrievalURI(domain), owner, eventPackage, 200},
		{owner, "", eventPackage, 403},
		{owner, other, eventPackage, 403},
		{DepositURI(domain, owner, 404), other, eventPackage, 403},
		{other, other, eventPackage, 404},
		{owner, owner, "presence", 489},
	} {
		withLamp(t, func(l *lamp) {
			d := l.phone.New("call", "", tt.to)
			if got := l.request(&d, tt.identity, tt.event, "60").Status(); got != tt.want || (len(l.notifies) > 0) != (got == 200) {
				t.Errorf("%+v: status %d, %d NOTIFYs", tt, got, len(l.notifies))
			}
		})
	}
}

func TestANotifyThatCannotBeDeliveredIsRepeated(t *testing.T) {
	for _, status := range []int{430, 500, 503, 504} {
		withLamp(t, func(l *lamp) {
			answer := func(status int) { l.mu.Lock(); l.status = status; l.mu.Unlock() }
			d := l.start()
			answer(status)
			l.deposit("a", time.Hour)
			time.Sleep(4 * time.Second)
			l.expect("active;expires=600 no 0/0", "active;expires=600 yes 1/0", "active;expires=599 yes 1/0", "active;expires=597 yes 1/0")
			answer(200)
			time.Sleep(time.Minute)
			l.expect("active;expires=593 yes 1/0")

			answer(status)
			l.deposit("b", time.Hour)
			time.Sleep(5 * time.Minute)
			if sent, refresh := len(l.notifies), l.request(d, "", eventPackage, "600").Status(); sent != 9 || refresh != 481 {
				l.Errorf("a phone that stays away got %d NOTIFYs, and %d for its refresh", sent, refresh)
			}
		})
	}
}
