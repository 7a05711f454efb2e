package call

import "time"

// voicemailTimeout is how long the voicemail URI may ring: its user's phones ring first.
const voicemailTimeout = 3 * time.Minute

// unanswered sends a call that no agent takes to the group's voicemail, or refuses it.
func (c *Call) unanswered(code int, reason string) {
	if c.Voicemail == "" || c.detached {
		c.refuse(code, reason)
		return
	}
	c.fallback = func() { c.refuse(code, reason) }
	c.wait.Stop()
	c.cancelAttempts()
	c.endEarlyMedia()
	if c.dial([]string{c.Voicemail}); c.State != Ended {
		c.ring.Start(c.env, voicemailTimeout, c.ringTimeout)
	}
}
