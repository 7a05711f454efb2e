package cscftest_test

import (
	"errors"
	"testing"

	"bellwether/controller/state"
	bwdigest "bellwether/cscf/hss/digest"
)

func TestAFirstRegistrationNeedsOneCommit(t *testing.T) {
	run(t, "both assignments are proposed at once, after the proof and before the 200", func(t *testing.T, c *ims) {
		alice, before := c.alice(), c.State().Index()
		alice.Send(alice.RegisterRequest())
		alice.Challenged(alice.Next(), bwdigest.SHA256)
		if c.State().Index() != before {
			t.Fatal("a REGISTER without credentials changed the cluster state")
		}
		release := c.HoldProposals()
		alice.Send(alice.RegisterRequest())
		alice.Silent()
		c.FailProposals(errors.New("a second commit"))
		release()
		alice.Expect(200, "REGISTER")
		if _, ok := c.State().Assignment(state.PCSCF, "sip:alice@ims.test"); !ok {
			t.Error("the user has no P-CSCF")
		}
	})
}
