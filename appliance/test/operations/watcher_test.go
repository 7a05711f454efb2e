//go:build integration || soak

package operations

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
)

const busyLamp, messageLamp = "dialog", "message-summary"

var watched = map[string]string{busyLamp: "bob", messageLamp: "carol"}

// watcher is Carol's phone, which is always busy. It subscribes again only when a NOTIFY has ended
// a subscription, so a lamp that freezes is noticed.
type watcher struct {
	*ua.UA
	ctx          context.Context
	registration dialog.Dialog
	dialogs      sync.Map // with the Call-ID of each subscription as a key
	lamps        sync.Map // the last NOTIFY, by event
}

func newWatcher(o *office, proxy *localcluster.Node) *watcher {
	w := &watcher{ctx: o.t.Context()}
	var err error
	w.UA, err = ua.Listen(ua.Config{
		Account: dialog.Account{User: "carol", Domain: domain, Password: e2e.Password, Addr: netip.AddrPortFrom(o.at(101), 0), Transport: sipmsg.UDP},
		Proxy:   proxy.P().String(), Handle: w.handle, Log: slog.New(slog.DiscardHandler),
	})
	o.must(err)
	o.t.Cleanup(func() { _ = w.Close() })
	w.registration = w.Account().New(rand.Text(), "", w.Account().AOR())
	w.Account().Retarget(&w.registration, "sip:"+domain)
	o.await(func() error { return w.register("3600") })
	for event := range watched {
		o.await(func() error { return w.subscribe(event) })
	}
	return w
}

func (w *watcher) handle(r dialog.Request) {
	if r.Method() != "NOTIFY" {
		r.Reply(486)
		return
	}
	event, _ := r.Value(sipmsg.Event)
	if _, subscribed := w.dialogs.Load(r.CallID()); !subscribed {
		r.Reply(481)
		return
	}
	w.lamps.Store(event, strings.Join(slices.Collect(r.Named("Subscription-State")), "")+"\n"+string(r.Body()))
	r.Reply(200)
}

func (w *watcher) request(d *dialog.Dialog, m *sipmsg.Message, expires string) error {
	ctx, cancel := context.WithTimeout(w.ctx, 10*time.Second)
	defer cancel()
	m.Add(sipmsg.Expires, expires)
	r, err := w.Do(ctx, d, m)
	if err == nil && r.Status() != 200 {
		err = fmt.Errorf("carol's %s got %d", m.Method(), r.Status())
	}
	return err
}

func (w *watcher) register(expires string) error {
	return w.request(&w.registration, w.Account().Request(&w.registration, "REGISTER"), expires)
}

func (w *watcher) subscribe(event string) error {
	d := w.Account().New(rand.Text(), "", "sip:"+watched[event]+"@"+domain)
	w.dialogs.Store(d.CallID, nil)
	m := w.Account().Request(&d, "SUBSCRIBE")
	m.Add(sipmsg.Event, event)
	return w.request(&d, m, "3600")
}

// shows checks the last NOTIFY of an event.
func (w *watcher) shows(event, want string) error {
	last, _ := w.lamps.Load(event)
	text, _ := last.(string)
	if strings.HasPrefix(text, "terminated;reason=deactivated") {
		if err := w.subscribe(event); err != nil {
			return err
		}
		w.lamps.CompareAndDelete(event, text)
	}
	if !strings.HasPrefix(text, "active") || !strings.Contains(text, want) {
		return fmt.Errorf("the lamp %s shows %q, want %q", event, text, want)
	}
	return nil
}
