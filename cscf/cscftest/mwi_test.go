package cscftest_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/sipmsg"
)

const deactivated = "terminated;reason=deactivated"

// bobsMessages plays the store of a voicemail group, behind the real publisher.
type bobsMessages struct {
	c         *ims
	t         *testing.T
	group     state.GroupID
	publisher *mwi.Publisher

	mu      sync.Mutex
	summary document.Summary
	expires time.Time
	members []string
}

func withMessages(t *testing.T, name string, story func(t *testing.T, c *ims, box *bobsMessages)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "bob", Hint: 3}})
		box := &bobsMessages{c: c, t: t, group: c.AddGroup(state.Voicemail, "a")}
		box.list(20)
		box.start()
		defer func() { box.publisher.Stop() }()
		story(t, c, box)
	})
}

// list puts the mailbox into the cluster state, or with 0 takes it out.
func (b *bobsMessages) list(ringSeconds int) {
	cmds, _ := b.c.State().PublishServices(map[string]state.UserServices{bobAOR: {RingSeconds: ringSeconds, Owner: b.c.State().OwnerOf(bobAOR)}})
	for _, cmd := range cmds {
		b.c.Apply(cmd)
	}
}

func (b *bobsMessages) start() {
	host := b.c.at(5)
	b.publisher = mwi.NewPublisher(mwi.Config{
		Group: b.group, State: host.State, After: host.After, Query: host.Query,
		Serving: func() bool { return true },
		Members: func(string) []string {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.members
		},
		Read: func(string) (document.Summary, time.Duration) {
			b.mu.Lock()
			defer b.mu.Unlock()
			if ttl := time.Until(b.expires); ttl > 0 {
				return b.summary, ttl
			}
			return document.Summary{}, 0
		},
	}, []string{bobAOR})
	b.c.Sleep(time.Second)
}

// has sets the messages, which expire in five minutes.
func (b *bobsMessages) has(unheard, heard int) {
	b.mu.Lock()
	b.summary, b.expires = document.Summary{New: unheard, Old: heard}, time.Now().Add(5*time.Minute)
	b.mu.Unlock()
	b.publisher.Refresh(bobAOR)
	b.c.Settle()
}

// lampIn returns a message summary as "yes 1/0".
func lampIn(m *sipmsg.Message) string {
	var waiting, counts string
	_, _ = fmt.Sscanf(string(m.Body()), "Messages-Waiting: %s\nMessage-Account: sip:*97@ims.test\nVoice-Message: %s", &waiting, &counts)
	return strings.TrimSpace(waiting + " " + counts)
}

// told answers the one unsolicited NOTIFY that a phone must have.
func told(t *testing.T, p *cscftest.Phone, lamp string, status int) {
	t.Helper()
	m := p.Expect(0, "NOTIFY")
	want(t, m, sipmsg.Event, "message-summary")
	want(t, m, sipmsg.To, "<"+p.AOR+">")
	if got := lampIn(m); got != lamp {
		t.Fatalf("got %q, want %q in:\n%s", got, lamp, m.Bytes())
	}
	for again, ok := p.Take(); ok; again, ok = p.Take() {
		if again.CallID() != m.CallID() {
			t.Fatalf("got also:\n%s", again.Bytes())
		}
	}
	p.Answer(m, status)
}

// RFC 3842 (§3.8): a subscriber is told the summary at once, and each change of it.
func TestASubscriptionFollowsTheMailbox(t *testing.T) {
	test := func(name string, story func(c *ims, box *bobsMessages, w *watcher)) {
		withMessages(t, name, func(t *testing.T, c *ims, box *bobsMessages) {
			bob := c.bob()
			box.has(1, 0)
			registered(bob)
			w := watches(t, bob, "message-summary", bobAOR)
			w.sees("yes 1/0")
			c.Sleep(10 * time.Second)
			story(c, box, w)
			c.Sleep(10 * time.Second)
			bob.Silent()
		})
	}
	test("a message is heard and expires, and so does the subscription", func(c *ims, box *bobsMessages, w *watcher) {
		box.has(1, 0)
		box.has(0, 1)
		w.sees("no 0/1")
		c.Sleep(5*time.Minute + 200*time.Millisecond)
		w.sees("no 0/0")
		c.Sleep(290 * time.Second)
		w.sees("no 0/0 terminated;reason=timeout")
	})
	test("the mailbox is removed, and restored before the cluster state lists it", func(c *ims, box *bobsMessages, w *watcher) {
		box.has(0, 0)
		box.list(0)
		w.sees("no 0/0")
		box.has(2, 1)
		box.list(20)
		c.Sleep(time.Second)
		w.sees("yes 2/1")
	})
	test("the S-CSCF fails over, without a change and with one", func(c *ims, box *bobsMessages, w *watcher) {
		c.failOver(3)
		c.Sleep(10 * time.Second)
		w.Silent()
		c.at(3).Die()
		box.has(0, 0)
		c.failOver(3)
		c.Sleep(200 * time.Millisecond)
		w.sees("no 0/0")
	})
	test("while the messages cannot be counted, the lamp stays as it is", func(c *ims, box *bobsMessages, w *watcher) {
		box.publisher.Stop()
		c.failOver(3)
		w.refresh(600, 200)
		c.Sleep(5 * time.Second)
		w.sees("")
		box.has(2, 0)
		box.start()
		w.sees("yes 2/0")
		w.Drain()
	})
	test("a phone that has forgotten its subscription is told without one", func(_ *ims, box *bobsMessages, w *watcher) {
		box.has(0, 0)
		w.Answer(w.Expect(0, "NOTIFY"), 481)
		told(w.t, w.Phone, "no 0/0", 200)
	})
	test("a phone that has unsubscribed is told the next change", func(_ *ims, box *bobsMessages, w *watcher) {
		w.refresh(0, 200)
		w.sees("yes 1/0 terminated;reason=timeout")
		box.has(0, 0)
		told(w.t, w.Phone, "no 0/0", 200)
	})
	test("a removed subscriber's lamp goes out", func(c *ims, box *bobsMessages, w *watcher) {
		c.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "bob"}})
		box.has(0, 0)
		w.sees("no 0/0 " + deactivated)
	})
	test("an unregistered phone learns no more, and may subscribe again", func(_ *ims, box *bobsMessages, w *watcher) {
		w.Register("Expires: 0")
		box.has(2, 0)
		w.sees(deactivated)
	})
}

func TestWhoMaySubscribeToAMailbox(t *testing.T) {
	withMessages(t, "its user at any number, and nobody else", func(t *testing.T, c *ims, box *bobsMessages) {
		alice, bob := c.alice(), c.bob()
		box.has(1, 0)
		registered(alice, bob)
		for _, uri := range []string{"sip:*97@ims.test", "sip:voicemail@ims.test", "sip:ims.test"} {
			watches(t, bob, "message-summary", uri).sees("yes 1/0")
			watches(t, alice, "message-summary", uri).sees("no 0/0")
		}
		for _, uri := range []string{bobAOR, "tel:+4930222"} {
			watches(t, bob, "message-summary", uri).sees("yes 1/0")
			alice.Call("SUBSCRIBE", uri, "Event: message-summary")
			alice.Expect(403, "SUBSCRIBE")
		}
	})
	withMessages(t, "an application server keeps the package", func(_ *testing.T, c *ims, box *bobsMessages) {
		alice, bob, as := c.alice(), c.bob(), c.appServer(1)
		c.setCriteria("alice", criterion(1, as.uri(), required, subscribeMethod, termCase))
		c.setCriteria("bob", criterion(1, as.uri(), required, subscribeMethod, origCase))
		box.has(1, 0)
		for _, p := range []*cscftest.Phone{alice, bob} {
			registered(p)
			p.Call("SUBSCRIBE", p.AOR, "Event: message-summary")
			as.Answer(as.Expect(0, "SUBSCRIBE"), 200)
			p.Expect(200, "SUBSCRIBE")
			c.Sleep(10 * time.Second)
			p.Silent()
		}
	})
}

func TestPhonesWithoutASubscriptionGetTheLamp(t *testing.T) {
	test := func(name string, story func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone)) {
		withMessages(t, name, func(t *testing.T, c *ims, box *bobsMessages) {
			alice, bob := c.alice(), c.bob()
			box.has(1, 0)
			registered(bob, alice)
			c.Sleep(2 * time.Second)
			told(t, bob, "yes 1/0", 200)
			story(t, c, box, bob)
			c.Sleep(time.Minute)
			alice.Silent()
			bob.Silent()
		})
	}
	test("at each change and each registration, beside a phone that subscribes", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		desk := c.NewPhone("a", "192.0.2.9:5060", "bob", bobAOR)
		registered(desk)
		w := watches(t, desk, "message-summary", bobAOR)
		w.sees("yes 1/0")
		box.has(0, 0)
		w.sees("no 0/0")
		told(t, bob, "no 0/0", 200)
		registered(bob, desk)
		c.Sleep(2 * time.Second)
		told(t, bob, "no 0/0", 200)
		desk.Silent()
	})
	test("a successor tells only what was missed", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		c.failOver(3)
		c.Sleep(10 * time.Second)
		bob.Silent()
		c.at(3).Die()
		box.has(0, 0)
		box.list(0)
		c.failOver(3)
		c.Sleep(2 * time.Second)
		told(t, bob, "no 0/0", 200)
	})
	test("a NOTIFY that is not delivered is repeated, and one that is refused is not", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		box.has(0, 0)
		told(t, bob, "no 0/0", 503)
		c.Sleep(time.Second)
		told(t, bob, "no 0/0", 481)
	})
	test("the voicemail worker fails over", func(t *testing.T, _ *ims, box *bobsMessages, bob *cscftest.Phone) {
		box.publisher.Stop()
		box.has(0, 0)
		box.start()
		told(t, bob, "no 0/0", 200)
	})
	test("the mailbox is removed while the phone is away", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		bob.Register("Expires: 0")
		box.has(0, 0)
		box.list(0)
		registered(bob)
		c.Sleep(2 * time.Second)
		told(t, bob, "no 0/0", 200)
	})
	test("the subscriber is removed", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		c.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "bob"}})
		box.has(0, 0)
		told(t, bob, "no 0/0", 200)
	})
	test("the last voicemail worker is removed", func(t *testing.T, c *ims, box *bobsMessages, bob *cscftest.Phone) {
		g, _ := c.State().Group(box.group)
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: g.Home, Mode: state.Drained}})
		c.Apply(state.Command{RemoveWorker: &state.RemoveWorker{ID: g.Home, Unserved: true}})
		c.Sleep(2 * time.Second)
		told(t, bob, "no 0/0", 200)
	})
}
