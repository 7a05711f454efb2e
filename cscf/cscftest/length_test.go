package cscftest_test

import (
	"testing"

	"bellwether/cscf/sipmsg"
)

// Over UDP linphone omits Content-Length from a message without a body. A peer on TCP
// cannot find the end of such a message.
func TestAMessageGetsAContentLengthOnItsWayToAPhone(t *testing.T) {
	run(t, "a response and a request", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		send := func(m *sipmsg.Message) {
			m.Remove(sipmsg.ContentLength)
			bob.Send(m)
		}
		alice.Call("MESSAGE", bobAOR)
		send(bob.Response(bob.Expect(0, "MESSAGE"), 200))
		want(t, alice.Expect(200, "MESSAGE"), sipmsg.ContentLength, "0")
		send(bob.Request("MESSAGE", aliceAOR))
		want(t, alice.Expect(0, "MESSAGE"), sipmsg.ContentLength, "0")
	})
}
