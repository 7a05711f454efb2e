package cscftest_test

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

// linphone has no outbound proxy, and sends its INVITE to the first entry of the Service-Route.
func TestTheServiceRouteLeadsOverTheRegisteredFlow(t *testing.T) {
	run(t, "UDP", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		route := values(alice.Register(), sipmsg.ServiceRoute)
		if want := "@" + alice.Flow.Local.String() + ";lr>"; len(route) != 1 || !strings.HasSuffix(route[0], want) {
			t.Errorf("got Service-Route %q, want one entry that ends in %s", route, want)
		}
		registered(bob)
		accept(alice, bob, alice.Call("INVITE", "sip:bob@ims.test")).calleeHangsUp(alice, bob)
	})
}
