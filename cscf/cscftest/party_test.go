package cscftest_test

import (
	"testing"

	"bellwether/cscf/sipmsg"
)

// baresip writes its transport into To, and linphone leaves it out of the From of its
// own requests in that dialog.
func TestACalleeMayDropPortAndParametersFromItsURI(t *testing.T) {
	for _, to := range []string{"sip:bob@ims.test;transport=udp", "sip:bob@ims.test:5060", "sip:bob@ims.test;user=phone"} {
		run(t, to, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			call := accept(alice, bob, alice.Call("INVITE", to))
			bye := func(from string) {
				m := bob.InDialog("BYE", call.received, call.answer)
				m.Set(sipmsg.From, "<"+from+">;tag="+m.FromTag())
				bob.Send(m)
			}
			bye("sip:carol@ims.test")
			bob.Expect(403, "BYE")
			bye("sip:bob@ims.test")
			alice.Answer(alice.Expect(0, "BYE"), 200)
			bob.Expect(200, "BYE")
		})
	}
}
