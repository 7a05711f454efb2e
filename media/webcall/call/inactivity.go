package call

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// A SIP peer that sends no RTP is probed inside the dialog. Silence alone never ends a call: it
// may be a hold, a chat or silence suppression.
//
// The probe is an INFO without a body (RFC 2976 §2.2), which has no meaning outside a dialog. An
// OPTIONS has one, so a phone that has restarted may answer it with 200.
const (
	activityInterval  = 5 * time.Second
	probeAfter        = 15 * time.Second // without RTP or the answer to a probe
	inactivityTimeout = 50 * time.Second // likewise; it leaves a probe its 64 × T1
)

// DialogLost begins the reason in the record of a call that a probe has ended.
const DialogLost = "the connection to the agent was lost"

// inactivity is what is known about the audio of one leg. A successor begins anew.
type inactivity struct {
	timer    ua.Timeout
	leg      *leg
	packets  uint64        // of the SIP peer, at the last check
	idle     time.Duration // counted in checks, so that a stalled process ends no call
	probing  bool
	reported [2]bool // the silence of the page, and of the SIP peer
}

// watchActivity begins when the call is established.
func (c *Call) watchActivity() {
	c.media.Establish(c.Answerer == Mailbox)
	c.inactivity.leg = nil
	c.checkActivity()
}

// watched returns the leg that has the call, or that has played the music of a PBX's queue; or nil.
func (c *Call) watched() *leg {
	if ringing := c.attempts(); c.Leg == nil && c.progress == 183 && len(ringing) == 1 && c.media.Quality().SIP.Received > 0 {
		return ringing[0]
	}
	return c.Leg
}

func (c *Call) checkActivity() {
	a, l, q := &c.inactivity, c.watched(), c.media.Quality()
	if l == nil {
		return
	}
	a.timer.Start(c.env, activityInterval, c.checkActivity)
	if a.idle += activityInterval; a.leg != l {
		*a = inactivity{timer: a.timer, leg: l}
	}
	if q.SIP.Received != a.packets {
		a.packets, a.idle = q.SIP.Received, 0
	}
	if seen := [2]bool{a.reported[0] || q.Page.Silent, a.reported[1] || q.SIP.Silent}; seen != a.reported {
		a.reported = seen
		c.env.NoAudio(q)
	}
	switch {
	case a.idle >= inactivityTimeout:
		c.dialogLost(408)
	case a.idle >= probeAfter && !a.probing:
		c.probe("INFO")
	}
}

func (c *Call) probe(method string) {
	a, l, phase := &c.inactivity, c.inactivity.leg, c.inactivity.leg.session.Phase()
	a.probing = true
	l.session.Send(method, func(*sipmsg.Message) {}, func(r dialog.Response) {
		if l != c.watched() || phase != l.session.Phase() {
			return
		}
		switch a.probing = false; r.Status() {
		case 481:
			c.dialogLost(481)
		case 404, 408, 410, 430, 477, 480, 502, 503, 504: // it did not reach the peer; 477 is Kamailio's failure to send
		case 405, 501: // which a peer says before it looks for the dialog
			if a.idle = 0; method == "INFO" {
				c.probe("OPTIONS")
			}
		default:
			a.idle = 0
		}
	})
}

// dialogLost ends the dialog (RFC 3261 §12.2.1.2).
func (c *Call) dialogLost(status int) {
	l := c.watched()
	if l != c.Leg {
		l.session.Hangup()
		c.failed(l, 503, DialogLost)
		return
	}
	if c.env.Failed(l.Agent, status, DialogLost); c.ringing() { // the target of a transfer
		c.agentLeft()
		l.session.Hangup()
	} else {
		c.hangUp(504, DialogLost)
	}
}
