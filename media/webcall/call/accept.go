package call

import (
	"time"

	"bellwether/cscf/ua"
	"bellwether/media/webcall/protocol"
)

// With Params.Confirm an agent accepts a call by a key, which no mailbox does. Until then the agent
// hears a prompt, and the visitor waits.
const (
	acceptKey     = '1'
	acceptTimeout = 12 * time.Second // for three prompts
)

// mustAccept reports whether the answer of a leg waits for the key. A chat alone has no audio for the prompt.
func (c *Call) mustAccept(l *leg) bool {
	return c.Confirm && !c.TextOnly && l.actor == "" && c.isHunted(l)
}

// askToAccept cancels the other phones, since the call has one stream. They ring again if no key comes.
func (c *Call) askToAccept(l *leg) {
	c.cancelAttempts()
	l.prompted, c.State = true, Waiting
	c.save(l.session.Acknowledge)
	c.media.Prompt(true)
	c.sendWait(180)
	if c.ring.Stop(); !c.assigned.Shared || c.Cluster { // else a queue of the PBX may have answered, and MaxWait applies
		c.ring.Start(c.env, acceptTimeout, func() {
			l.session.Hangup()
			c.notAccepted(l)
		})
	}
}

func (c *Call) notAccepted(l *leg) {
	l.rang = true
	c.failed(l, 480, "the call was answered, and not accepted by a key")
}

// awaitsKey reports whether a leg hears the prompt.
func (l *leg) awaitsKey() bool { return l.prompted && !l.accepted && l.session.Phase() != ua.Ended }

// bye returns the request with which a successor ends a leg that awaits the key.
func (c *Call) bye(l *leg) []byte {
	d := l.session.State().Dialog
	return c.account.Request(&d, "BYE").Bytes()
}

// Key takes a key that the SIP side has pressed.
func (c *Call) Key(digit byte, d time.Duration) {
	for _, l := range c.legs {
		if !l.awaitsKey() {
			continue
		}
		if digit == acceptKey {
			l.accepted = true
			c.connect(l)
		}
		return
	}
	if c.Leg != nil && !c.TextOnly {
		c.notePerson()
	}
	c.env.Page(protocol.Message{Type: protocol.DTMF, Digit: digit, MS: uint16(d.Milliseconds())})
}
