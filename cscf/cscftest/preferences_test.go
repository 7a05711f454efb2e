package cscftest_test

import (
	"testing"
	"time"

	"bellwether/cscf/cscftest"
)

// RFC 3841 (§9.1): With no-fork, only the phone that matches Accept-Contact best gets a request.
func TestCallerPreferences(t *testing.T) {
	const smsip = "Accept-Contact: *;+g.3gpp.smsip;require;explicit"
	withMediaServer(t, "a text reaches the handset alone", func(_ *testing.T, c *ims, alice, desk, _ *cscftest.Phone) {
		handset := c.NewPhone("a", "192.0.2.77:5060", desk.IMPI, desk.AOR)
		handset.Register("Contact: <sip:192.0.2.77:5060>;+g.3gpp.smsip")
		c.Sleep(time.Second)
		registered(desk)
		alice.Call("MESSAGE", bobAOR, smsip, "Request-Disposition: no-fork")
		handset.Answer(handset.Expect(0, "MESSAGE"), 200)
		alice.Expect(200, "MESSAGE")
		desk.Silent()

		alice.Call("MESSAGE", bobAOR, smsip)
		handset.Expect(0, "MESSAGE")
		desk.Expect(0, "MESSAGE")
	})
	run(t, "without an eligible phone the user is unavailable", func(t *testing.T, c *ims) {
		alice, bob, server := c.alice(), c.bob(), c.mediaServer(t)
		registered(alice)
		bob.Register("Contact: <sip:" + bob.Addr.String() + ">;audio")
		alice.Call("MESSAGE", bobAOR, smsip)
		alice.Expect(480, "MESSAGE")
		alice.Call("INVITE", bobAOR, "Reject-Contact: *;audio")
		expectAt(t, server, "INVITE", bobsBox+"480")
		bob.Silent()
	})
}
