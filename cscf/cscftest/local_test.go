package cscftest_test

import (
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
)

// RFC 6665 (§4.2.1.1): the core answers a SUBSCRIBE or PUBLISH of a network event that it
// does not serve with 489, and delivers it to no phone.
func TestRequestsAddressedToTheNetwork(t *testing.T) {
	const own, other, domain = "sip:alice@ims.test", "sip:bob@ims.test", "sip:ims.test"
	for _, tt := range []struct {
		name, method, uri, event string
		status                   int
	}{
		{"the own configuration", "SUBSCRIBE", own, "Event: ua-profile", 489},
		{"the registration of another user", "SUBSCRIBE", other, "Event: reg;id=1", 403},
		{"the own mailbox", "SUBSCRIBE", own, "Event: message-summary", 200},
		{"a mailbox by the compact header", "SUBSCRIBE", other, "o: Message-Summary", 403},
		{"a mailbox that is no subscriber", "SUBSCRIBE", "sip:voicemail@ims.test", "Event: message-summary", 200},
		{"the own watchers", "SUBSCRIBE", own, "Event: presence.winfo", 489},
		{"the presence of nobody", "SUBSCRIBE", "sip:nobody@ims.test", "Event: presence", 404},
		{"the dialogs of a barred identity", "SUBSCRIBE", "sip:bob-barred@ims.test", "Event: dialog", 404},
		{"the own keys by another identity", "SUBSCRIBE", "tel:+4930111", "Event: kpml", 489},
		{"a subscription to the domain", "SUBSCRIBE", domain, "Event: presence", 489},
		{"a publication of the own dialogs", "PUBLISH", own, "Event: dialog", 489},
		{"a publication for another user", "PUBLISH", other, "Event: presence", 403},
		{"a keep-alive NOTIFY to the domain", "NOTIFY", domain, "Event: keep-alive", 489},
		{"a keep-alive NOTIFY to the own identity", "NOTIFY", own, "Event: keep-alive", 489},
		{"OPTIONS to the domain along the Service-Route", "OPTIONS", domain, "Accept: application/sdp", 200},
		{"OPTIONS to the own identity", "OPTIONS", own, "Accept: application/sdp", 200},
		{"a MESSAGE to the domain", "MESSAGE", domain, "Subject: hello", 404},
		{"an unknown method to the domain", "PING", domain, "Subject: hello", 404},
	} {
		run(t, tt.name, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			alice.Call(tt.method, tt.uri, tt.event)
			alice.Expect(tt.status, tt.method)
			if tt.method == "SUBSCRIBE" && tt.status == 200 {
				alice.Answer(alice.Expect(0, "NOTIFY"), 200)
			}
			alice.Silent()
			bob.Silent()
		})
	}
}

func TestSubscriptionsBetweenPhones(t *testing.T) {
	subscribe := func(watcher, watched *Phone, event string) {
		req := watcher.Call("SUBSCRIBE", watched.AOR, event)
		got := watched.Expect(0, "SUBSCRIBE")
		ok := watched.Answer(got, 200)
		watcher.Expect(200, "SUBSCRIBE")
		watched.Send(watched.InDialog("NOTIFY", req, ok, event, "Subscription-State: active"))
		watcher.Answer(watcher.Expect(0, "NOTIFY"), 200)
		watched.Expect(200, "NOTIFY")
		watcher.Silent()
	}
	run(t, "a phone watches the conference of another user", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		subscribe(alice, bob, "Event: conference")
	})
	run(t, "a phone watches the keys of its user's other phone", func(t *testing.T, c *ims) {
		desk, mobile := c.alice(), c.NewPhone("b", "192.0.2.11:5060", "alice", "sip:alice@ims.test")
		registered(desk, mobile)
		subscribe(desk, mobile, "Event: kpml")
	})
}

// RFC 4320 (§4.2): a request other than INVITE to a phone that does not answer
// gets 480 before the sender's Timer F, and never 408.
func TestRequestToASilentPhoneIsAnswered(t *testing.T) {
	expect480 := func(t *testing.T, c *ims, sender *Phone, method string) {
		t.Helper()
		c.Sleep(27 * time.Second)
		sender.Silent()
		c.Sleep(2 * time.Second)
		sender.Expect(480, method)
		c.Sleep(time.Minute)
		sender.Silent()
	}
	for _, method := range []string{"MESSAGE", "OPTIONS", "SUBSCRIBE", "PING"} {
		run(t, method, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			alice.Call(method, bob.AOR)
			expect480(t, c, alice, method)
		})
	}
	run(t, "BYE", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		invite, _, ok := talking(alice, bob)
		alice.Send(alice.InDialog("BYE", invite, ok))
		expect480(t, c, alice, "BYE")
	})
	run(t, "a MESSAGE that the other phone answers with 408", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		alice.Call("MESSAGE", bob.AOR)
		bob.Answer(bob.Expect(0, "MESSAGE"), 408)
		expect480(t, c, alice, "MESSAGE")
	})
}
