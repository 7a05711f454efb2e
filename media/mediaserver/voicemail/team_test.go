package voicemail

import (
	"errors"
	"testing"
	"time"

	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/mediaserver/options"
)

func TestOnlyAMemberOpensATeamsMailbox(t *testing.T) {
	inOffice(t, func(o *office) {
		team, err := o.Open("sip:60@example.org")
		o.must(err)
		o.must(team.Apply(o.Context(), Change{Members: []string{user}}))
		for caller, want := range map[string]string{user: "You have no messages.", "sip:1002@example.org": "Login incorrect.", "": "Login incorrect."} {
			c := ivrtest.Dial(o.T, func(c ivr.Call) { o.RetrieveAny(c, caller) })
			c.Press("60#9999#")
			c.Expect(want)
			c.HangUp()
		}
	})
}

func TestZeroReachesTheOperator(t *testing.T) {
	test := func(name, operator string, story func(*office, *ivrtest.Caller)) {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(o *office) {
				o.Options = func() options.Options { return options.Options{Operator: operator} }
				story(o, o.call(false))
			})
		})
	}
	test("also across a failover", "10", func(o *office, c *ivrtest.Caller) {
		c.Expect("press 0.")
		c.Press("0")
		c.Expect("One moment")
		o.equal(c.FailOver(func(c ivr.Call) { o.Resume(c) }).Rest(), "[transfer sip:10@example.org]")
		o.equal(o.messages(), "")
	})
	leaves := func(o *office, c *ivrtest.Caller) {
		c.Press("0")
		c.Speak(800, time.Second)
		c.Expect("has been saved")
		o.equal(o.messages(), "[800 Hz, 1.0 s]")
	}
	test("a failed transfer leaves a message", "10", func(o *office, c *ivrtest.Caller) {
		c.FailTransfers(errors.New("486"))
		c.Press("0")
		c.Expect("could not be connected")
		leaves(o, c)
	})
	test("not without an operator", "", leaves)
	test("not from the operator's own mailbox", "1001", leaves)
}
