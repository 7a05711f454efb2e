package cscftest_test

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
)

var asksToAnswer = []string{"Call-Info: <sip:x>;answer-after=0", "alert-info: Ring Answer", "Answer-Mode: Auto", "Priv-Answer-Mode: Auto", "P-Auto-Answer: normal"}

func TestNoPhoneOperatesAnother(t *testing.T) {
	run(t, "a call that asks for an answer rings as usual", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		k := answers(alice, bob, alice.Call("INVITE", bob.AOR+";intercom=true", asksToAnswer...))
		wantText(t, k.got, "!nswer", "!intercom")

		alice.Send(alice.InDialog("REFER", k.sent, k.ok, "r: <sip:carol@ims.test;intercom=true?Call-Info=x%3Banswer-after%3D0>"))
		refer := bob.Expect(0, "REFER")
		wantText(t, refer, "carol@", "!nswer", "!intercom")
		bob.Answer(refer, 603)
		alice.Expect(603, "REFER")

		for _, event := range []string{"Event: check-sync", "Event: talk"} {
			alice.Send(alice.InDialog("NOTIFY", k.sent, k.ok, event))
			alice.Expect(403, "NOTIFY")
		}
		k.end(alice, bob)
	})
	run(t, "a command outside a dialog is refused", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		alice.Call("NOTIFY", bob.AOR, "Event: check-sync;reboot=true")
		alice.Expect(403, "NOTIFY")
		alice.Call("REFER", bob.AOR, "Refer-To: <"+alice.AOR+">")
		alice.Expect(403, "REFER")
		bob.Silent()
	})
	run(t, "the web-call proxy keeps the operator's headers", func(t *testing.T, c *ims) {
		aor := "sip:" + api.WebCallUser + "@" + Domain
		c.Subscriber(api.WebCallUser, aor)
		proxy, bob := c.NewPhone("a", "192.0.2.7:7060", api.WebCallUser, aor), c.bob()
		registered(proxy, bob)
		k := answers(proxy, bob, proxy.Call("INVITE", bob.AOR, "Alert-Info: <http://x>;info=web"))
		wantText(t, k.got, "info=web")
		k.end(proxy, bob)
	})
	runTrunks(t, "a trunk asks for nothing either", func(t *testing.T, c *ims) {
		const called = "sip:03055501000@127.0.0.1;intercom=true"
		bob, provider := c.bob(), c.trunk(1, state.Trunk{})
		registered(bob)
		c.incoming(state.Route{Users: []string{bob.AOR}})
		k := answers(provider, bob, provider.Call("INVITE", called, append(asksToAnswer, "From: <sip:0401234567@provider.test;intercom=true>;tag=1")...))
		wantText(t, k.got, "!nswer", "!intercom")
		provider.Send(provider.InDialog("NOTIFY", k.sent, k.ok, "Event: check-sync"))
		provider.Expect(405, "NOTIFY")
		k.end(provider, bob)
		for _, method := range []string{"NOTIFY", "REFER"} {
			provider.Call(method, called, "Event: check-sync", "Refer-To: <"+called+">")
			provider.Expect(405, method)
		}
		bob.Silent()
	})
}
