package voicemail

import (
	"fmt"
	"testing"
	"time"

	"bellwether/media/mediaserver/ivr/ivrtest"
)

func (o *office) fromOutside(keys string) *ivrtest.Caller {
	c := ivrtest.Dial(o.T, o.RetrieveFromOutside)
	c.Press(keys)
	return c
}

func TestATrivialPINOpensAMailboxOnlyFromInside(t *testing.T) {
	for _, pin := range []string{"0000", "1234", "7890", "654321", "1212", "1001", "10011001", "001001"} {
		inOffice(t, func(o *office) {
			o.must(o.mailbox().Apply(o.Context(), Change{PIN: pin}))
			o.fromOutside("1001#" + pin + "#").Expect("incorrect")
			o.logged("trivial")
			o.retrieve(user, pin+"#").Expect("You have no messages.")
		})
	}
}

func TestWrongPINsFromOutsideLockOnlyOutsideCallersOut(t *testing.T) {
	inOffice(t, func(o *office) {
		lock := func() {
			for range 2 {
				o.fromOutside("1001#9991#1001#9992#1001#9993#").Rest()
			}
			o.retrieve(user, "4711##").Expect("You have no messages.")
			o.fromOutside("1001#4711#").Expect("This mailbox is locked.")
		}
		lock()
		phones, callers := o.mailbox().LockedUntil()
		o.equal(fmt.Sprint(phones.IsZero(), time.Until(callers).Round(time.Hour)), "true 24h0m0s")
		time.Sleep(time.Until(callers) + time.Hour)
		o.fromOutside("1001#4711##").Expect("You have no messages.")
		lock()
		o.must(o.mailbox().Apply(o.Context(), Change{PIN: "4712"}))
		o.fromOutside("1001#4712#").Expect("You have no messages.")
	})
}
