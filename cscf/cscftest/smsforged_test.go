package cscftest_test

import (
	"testing"
	"time"

	"bellwether/cscf/service/sms/pdu"
)

func TestAPhoneCannotPoseAsAnSMSCentre(t *testing.T) {
	delivery := func() []byte {
		return pdu.RPData(1, pdu.NewAddress("+99900"), pdu.Deliver{From: pdu.NewAddress("Bank"), At: time.Now(), Content: shortText("hi")}.Encode())
	}
	withTexters(t, "through an application server", func(_ *testing.T, c *ims, alice, bob *texter) {
		c.setCriteria("alice", criterion(1, c.appServer(1).proxy(nil).uri(), required, origCase))
		alice.Send(alice.relay(bob.AOR, delivery()))
		bob.Silent()
		alice.Expect(202, "MESSAGE")
		c.Sleep(50 * time.Millisecond)
		alice.take()
	})
	withTexters(t, "inside a call", func(_ *testing.T, _ *ims, alice, bob *texter) {
		invite, _, ok := talking(alice.Phone, bob.Phone)
		m := alice.InDialog("MESSAGE", invite, ok)
		m.SetBody(pdu.ContentType, delivery())
		alice.Send(m)
		bob.Silent()
		alice.Expect(403, "MESSAGE")
		sendBye(alice.Phone, bob.Phone, invite, ok)
	})
}
