package voicemail

import (
	"context"
	"testing"
	"time"

	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/kv"
)

func (o *office) failOver(c *ivrtest.Caller) *ivrtest.Caller {
	time.Sleep(100 * time.Millisecond)
	return c.FailOver(func(c ivr.Call) {
		if !o.Resume(c) {
			o.Error("the dialogue is not resumed")
		}
	})
}

func TestFailoversAtEachStepLeaveOneMessage(t *testing.T) {
	inOffice(t, func(o *office) {
		c := o.failOver(o.call(true))
		c.Expect("is on the phone.")
		c.Speak(440, time.Second)
		c = o.failOver(o.failOver(c))
		c.SpeakOn(440, 2*time.Second)
		o.store.Fail(nil, errDisk)
		c.Press("#")
		c = o.failOver(c)
		o.store.Fail(nil, nil)
		o.equal(c.Expect("Your message has been saved."), "")
		o.equal(o.messages(), "[440 Hz, 3.0 s]")
		o.must(o.mailbox().Delete(o.Context(), o.mailbox().Messages[0]))
		o.equal(o.failOver(c).Rest(), "Your message has been saved. Goodbye.")
		o.equal(o.messages()+o.log.String(), "")
	})
}

// unconfirmed is a store whose writes take effect and fail.
type unconfirmed struct{ kv.Store }

func (u unconfirmed) Put(ctx context.Context, key string, records ...kv.Record) error {
	_ = u.Store.Put(ctx, key, records...)
	return context.DeadlineExceeded
}

func TestAMessageThatThePredecessorHasStoredIsNotStoredAgain(t *testing.T) {
	inOffice(t, func(o *office) {
		first, b := &Service{Store: unconfirmed{o.Store}, Log: o.Log}, o.mailbox()
		c := ivrtest.Dial(o.T, func(c ivr.Call) { first.Deposit(c, b, Caller{}, false) })
		c.Speak(440, time.Second)
		c.Press("#")
		o.failOver(c).Expect("has been saved.")
		o.equal(o.messages(), "[440 Hz, 1.0 s]")
	})
}

func TestCallsInProgressDoNotReachTheNumbersNextHolder(t *testing.T) {
	inOffice(t, func(o *office) {
		c := o.call(false)
		c.Speak(440, time.Second)
		owner := o.retrieve(user, "4711#")
		owner.Expect("You have no messages.")
		o.must(o.mailbox().SetAside(o.Context()))
		o.must(o.mailbox().Apply(o.Context(), Change{}))
		o.equal(o.failOver(owner).Rest(), "Goodbye.")
		o.failOver(c).Expect("has been saved.")
		o.equal(o.messages(), "")
	})
}

func TestTheOwnerStaysInTheMenuOverAFailover(t *testing.T) {
	inOffice(t, func(o *office) {
		o.leave(440, time.Second)
		o.leave(600, time.Second)
		c := o.retrieve("", "1001#4711#")
		for _, step := range [][2]string{
			{"", "You have two new messages."},
			{"1", "Message one from two zero [440 Hz"},
			{"6", "Message two from two zero [600 Hz"},
			{"*0", "Press 1 to record your greeting"},
			{"1", "Say your greeting"},
		} {
			c.Press(step[0])
			c.Expect(step[1])
			c = o.failOver(c)
			o.equal(c.Expect(step[1]), "")
		}
		c.Speak(800, time.Second)
		c = o.failOver(c)
		c.SpeakOn(800, time.Second)
		c.Press("#")
		c = o.failOver(c)
		c.Press("1")
		c.Expect("Your change has been saved.")
		o.equal(o.call(true).Expect("beep"), "[800 Hz, 2.0 s]")
	})
}
