package call

import "time"

// voicemailTimeout is how long the voicemail URI may ring: its user's phones ring first.
const voicemailTimeout = 3 * time.Minute

// turnAwayIfClosed keeps a call outside opening hours from the agents.
func (c *Call) turnAwayIfClosed() {
	if c.Closed && c.seeking() {
		c.unanswered(480, "outside opening hours")
	}
}

// unanswered sends a call that no agent takes to the group's voicemail, or refuses it.
func (c *Call) unanswered(code int, reason string) {
	if c.Voicemail == "" || c.detached || c.TextOnly {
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
