package cscftest_test

import (
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
)

func (c *ims) wantServerDown(t *testing.T, as appServer, cause string) {
	t.Helper()
	if got := c.s[0].Stats().ServersDown[as.Addr.String()] + c.s[1].Stats().ServersDown[as.Addr.String()]; got != cause {
		t.Errorf("the server is reported down with %q, want %q", got, cause)
	}
}

func TestAFailingServerIsReported(t *testing.T) {
	threePhones(t, "from the third unanswered call until the server responds", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
		for range 3 {
			c.wantServerDown(t, as, "")
			invite := alice.Call("INVITE", bobsNumber)
			c.Sleep(2 * time.Second)
			decline(alice, bob, invite, bob.Expect(0, "INVITE"), 486)
		}
		c.Sleep(time.Minute)
		c.wantServerDown(t, as, "no response")
		as.proxy(nil)
		for range 3 { // the callee's failures are not the server's
			invite := alice.Call("INVITE", bobsNumber)
			decline(alice, bob, invite, bob.Expect(0, "INVITE"), 500)
			c.wantServerDown(t, as, "")
		}
	})
	run(t, "for ten minutes after three failed REGISTERs in a row", func(t *testing.T, c *ims) {
		bob, as := c.bob(), c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), skippable, registerMethod))
		for _, status := range []int{500, 500, 200, 500, 500, 500} {
			c.wantServerDown(t, as, "")
			bob.Register()
			as.Answer(as.Expect(0, "REGISTER"), status)
		}
		c.Sleep(10*time.Minute - time.Second)
		c.wantServerDown(t, as, "status 500")
		c.Sleep(time.Second)
		c.wantServerDown(t, as, "")
	})
}
