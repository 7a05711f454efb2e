package cscftest_test

import (
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

const subscribeMethod = "<Method>SUBSCRIBE</Method>"

func TestEventsAndApplicationServers(t *testing.T) {
	run(t, "a trusted peer watches a registration, and nothing else", func(t *testing.T, c *ims) {
		carol, as, stranger := c.carol(), c.appServer(1), c.appServer(200)
		c.setCriteria("carol", criterion(1, as.uri(), skippable, registerMethod))
		registered(carol)
		as.acceptRegister(t, "3600")
		peer := c.appServer(2)
		w := watches(t, peer.Phone, "reg", carol.AOR)
		w.sees(carolActive)
		c.failOver(3)
		w.refresh(600, 200)
		w.sees(carolActive)
		peer.Call("SUBSCRIBE", carol.AOR, "Event: dialog")
		peer.Expect(403, "SUBSCRIBE")
		stranger.Call("SUBSCRIBE", carol.AOR, "Event: reg")
		stranger.Expect(403, "SUBSCRIBE")
		c.deregister(t, 0, "rejected carol", "1")
		w.sees("sip:carol@ims.test terminated rejected terminated;reason=rejected")
		as.acceptRegister(t, "0")
	})
	run(t, "a B2BUA does not lend its trust to a subscriber", func(_ *testing.T, c *ims) {
		alice, bob, as := c.alice(), c.bob(), c.appServer(1)
		registered(alice, bob)
		c.setCriteria("bob", criterion(1, as.uri(), required, termCase))
		alice.Call("SUBSCRIBE", bob.AOR, "Event: reg")
		odi := values(as.Expect(0, "SUBSCRIBE"), sipmsg.Route)[1]
		as.Call("SUBSCRIBE", bob.AOR, "Event: reg", "Route: "+odi, "P-Asserted-Identity: <sip:alice@ims.test>")
		as.Expect(403, "SUBSCRIBE")
	})
	for impi, sessionCase := range map[string]string{"alice": origCase, "bob": termCase} {
		run(t, "the server of "+impi+" takes over, or proxies to the core", func(t *testing.T, c *ims) {
			alice, bob, as := c.alice(), c.bob(), c.appServer(1)
			c.setCriteria(impi, criterion(1, as.uri(), required, subscribeMethod, sessionCase))
			registered(alice, bob)
			alice.Call("SUBSCRIBE", bob.AOR, "Event: presence")
			as.Answer(as.Expect(0, "SUBSCRIBE"), 603)
			alice.Expect(603, "SUBSCRIBE")
			as.proxy(nil)
			alice.Call("SUBSCRIBE", bob.AOR, "Event: reg")
			alice.Expect(403, "SUBSCRIBE")
			w := watches(t, alice, "presence", bob.AOR)
			w.sees("open")
			w.refresh(0, 200)
			w.sees("open terminated;reason=timeout")
		})
	}
	run(t, "a required server that fails a third-party REGISTER de-registers the user", func(t *testing.T, c *ims) {
		carol, as := c.carol(), c.appServer(1)
		c.setCriteria("carol", criterion(1, as.uri(), required, registerMethod))
		registered(carol)
		w := watches(t, carol, "reg", carol.AOR)
		w.sees(carolActive)
		as.Answer(as.Expect(0, "REGISTER"), 500)
		w.sees("sip:carol@ims.test terminated rejected terminated;reason=rejected")
		as.Answer(as.Expect(0, "REGISTER"), 500)
		c.Sleep(time.Minute)
		as.Silent()
	})
}
