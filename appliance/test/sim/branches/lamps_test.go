//go:build !race || soak

package branches

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// lamp is a subscription of a desk's user, from a socket of its own.
type lamp struct {
	*branch
	account   dialog.Account
	conn      machine.UDPConn
	responses chan *sipmsg.Message
	shown     atomic.Value // the last NOTIFY
}

func (b *branch) watch(watcher *desk, event, uri string) *lamp {
	b.Helper()
	conn, err := b.lan.ListenUDP(net.ListenConfig{}, "udp", netip.AddrPortFrom(b.address(), 0))
	b.must(err)
	b.Cleanup(func() { _ = conn.Close() })
	l := &lamp{branch: b, conn: conn, responses: make(chan *sipmsg.Message, 8)}
	l.account = dialog.Account{User: watcher.user, Domain: domain, Password: password, Addr: netip.MustParseAddrPort(conn.LocalAddr().String()), Transport: sipmsg.UDP}
	l.shown.Store("")
	go l.read()
	if status := l.request("SUBSCRIBE", uri, event, ""); status != 200 {
		b.Fatalf("%s subscribes to %s: %d", watcher.user, uri, status)
	}
	return l
}

func (l *lamp) send(m *sipmsg.Message) {
	_, _ = l.conn.WriteToUDPAddrPort(m.Bytes(), netip.AddrPortFrom(l.address(), 5060)) // a loss shows
}

func (l *lamp) read() {
	for {
		raw := make([]byte, sipmsg.MaxSize)
		n, _, err := l.conn.ReadFromUDPAddrPort(raw)
		if err != nil {
			return
		}
		if m, err := sipmsg.Parse(raw[:n]); err == nil && m.IsRequest() {
			l.shown.Store(string(raw[:n]))
			l.send(m.Response(200, "", ""))
		} else if err == nil && m.Status() >= 200 {
			l.responses <- m
		}
	}
}

func (l *lamp) request(method, uri, event, pidf string) int {
	d := l.account.New(rand.Text(), "", uri)
	m := l.account.Request(&d, method)
	m.Set(sipmsg.Event, event)
	m.Set(sipmsg.Contact, l.account.Contact(sipmsg.UDP))
	if pidf != "" {
		m.SetBody("application/pidf+xml", []byte(pidf))
	}
	for {
		l.send(m)
		select {
		case resp := <-l.responses:
			if m = l.account.Authorize(&d, m, resp); m == nil {
				return resp.Status()
			}
		case <-time.After(32 * time.Second):
			return 408
		}
	}
}

// shows waits until the last NOTIFY has all the texts.
func (l *lamp) shows(limit time.Duration, texts ...string) {
	l.Helper()
	l.within(limit, func() error {
		for _, text := range texts {
			if shown := l.shown.Load().(string); !strings.Contains(shown, text) {
				return fmt.Errorf("the lamp in %v lacks %q:\n%s", l.branch, text, shown)
			}
		}
		return nil
	})
}

const dark, early, lit = "<state>terminated<", "<state>early<", "<state>confirmed<"

//test:long -run ^a_super_node$
func TestLampsWorkInABranchThatIsCutOffAndShowTheTruthAfterTheHeal(t *testing.T) {
	tiers(t, 3, func(f *firm, hq, b *branch) {
		caller, callee := b.desks[0], b.desks[1]
		next, far := b.watch(b.desks[2], "dialog", callee.uri()), hq.watch(hq.desks[0], "dialog", callee.uri())
		present := hq.watch(hq.desks[0], "presence", caller.uri())
		far.shows(time.Second, dark)
		present.shows(time.Second, ">open<")
		const note = `<presence xmlns="urn:ietf:params:xml:ns:pidf"><tuple id="a"><status><basic>open</basic></status></tuple><note>in a meeting</note></presence>`
		if status := b.watch(caller, "presence", caller.uri()).request("PUBLISH", caller.uri(), "presence", note); status != 200 {
			f.Fatalf("PUBLISH gets %d", status)
		}
		present.shows(time.Second, "in a meeting")
		first := f.connect(caller, callee)
		next.shows(time.Second, lit, "recipient")
		far.shows(time.Second, lit)

		f.cutOff(b)
		far.shows(10*time.Second, dark)
		present.shows(10*time.Second, ">closed<")
		next.shows(0, lit)
		first.hangUp()
		next.shows(time.Second, dark)
		late := b.watch(callee, "dialog", caller.uri())
		f.connect(caller, callee)
		next.shows(time.Second, lit)
		late.shows(time.Second, lit, "initiator")

		b.restart()
		f.net.Restore()
		far.shows(45*time.Second, lit)
		present.shows(5*time.Second, ">open<", "in a meeting")
		f.hangUp(hq, callee)
		for _, l := range []*lamp{next, far, late} {
			l.shows(time.Second, dark)
		}
		f.must(caller.Unregister(f.Context()))
		present.shows(time.Second, ">closed<")
	})
}

func TestARingingLampNamesTheCaller(t *testing.T) {
	simulate(t, 3, 0, 2, func(f *firm) {
		a, b, c := f.branches[0], f.branches[1], f.branches[2]
		absent := b.newSilentDesk()
		f.must(c.Directory.ChangeDialPlan(f.Context(), []state.Command{
			state.MMTel{IMPI: absent.user + "@" + domain, PickupGroup: "a"}.Put(), state.MMTel{IMPI: c.desks[0].user + "@" + domain, PickupGroup: "a"}.Put(),
		}, dialplan.Sites{}))
		time.Sleep(time.Second)
		l, stranger := c.watch(c.desks[0], "dialog", absent.uri()), c.watch(c.desks[1], "dialog", absent.uri())
		ringing := f.dial(a.desks[0], absent.uri())
		stranger.shows(time.Second, early+"/state></dialog>")
		l.shows(time.Second, early, "recipient", "<remote><identity>"+a.desks[0].uri())
		f.listsCalls(c, 0, a.desks[0].user+">"+absent.user+" ringing 1>2")
		f.hangUp(c, absent)
		if r := <-ringing.ended; r.Status != 487 {
			t.Errorf("the caller gets %d, want 487", r.Status)
		}
		l.shows(time.Second, dark)
		f.listsCalls(c, 0)
		if status := l.request("SUBSCRIBE", "sip:nobody@"+domain, "dialog", ""); status != 404 {
			t.Errorf("a subscription to nobody gets %d, want 404", status)
		}
	})
}
