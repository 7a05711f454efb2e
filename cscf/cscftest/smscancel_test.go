package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/sms"
)

func TestACancelledTextMakesWayForTheNext(t *testing.T) {
	withTexters(t, "its sender is told, and a text with the same reference stays", func(_ *testing.T, c *ims, alice, bob *texter) {
		cancel := func(id uint64) { c.Apply(state.Command{SMS: sms.Cancel(c.State(), c.State().SMS(id), time.Now())}) }
		alice.text(bobsMSISDN, "one", wantsReport)
		first := bob.take()
		alice.text(bobsMSISDN, longText+"!", 0)
		alice.text(bobsMSISDN, longText, 0)
		cancel(3)
		cancel(1)
		c.Sleep(100 * time.Millisecond)
		alice.learns(1, 0x48)
		bob.sends(bob.answerTo(first), 202)
		bob.reads(alicesMSISDN, longText)
	})
}
