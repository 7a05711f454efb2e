package service

import (
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// mediaTimeout is how long the media server has for its final response: longer than a failover.
const mediaTimeout = 5 * time.Second

// preconditionTimeout replaces it after a 183: the media server waits a minute for the caller's bearer.
const preconditionTimeout = time.Minute + mediaTimeout

// Proxy is what a Call needs of the S-CSCF or the PN, for one request.
type Proxy interface {
	// Route returns the way of the INVITE with a new Request-URI; false if there is none now.
	Route(m *sipmsg.Message) (transaction.Target, bool)
	// Pass sees each response that goes upstream. t is nil unless it is from a phone.
	Pass(t *transaction.Target, m *sipmsg.Message) transaction.Verdict
	// Refuse answers the request.
	Refuse(status int)
}

// Call applies the decisions about one INVITE. It is used in the request's shard.
type Call struct {
	Proxy   Proxy
	Request *transaction.Request
	Invite  *sipmsg.Message // as it goes on; nil once it is answered
	User    User
	// MediaGroups, if any, tell which branch of a recovered request is that of its diversion.
	MediaGroups []uint32

	diverted  bool
	noPhones  bool
	onlyMedia bool            // no phone rings beside the media server
	refusal   *sipmsg.Message // the callee's, while the new target is tried
	stop      func()          // of the timer that runs
}

// Send forwards the request to the Target of a decision, and to no phone.
func (c *Call) Send(d Decision) {
	t, ok := c.target(d)
	if !ok && !c.Request.Recovered() {
		c.giveUp()
		return
	}
	c.onlyMedia = true
	c.after(mediaTimeout, c.giveUp)
	c.Request.Forward(transaction.Forward{Groups: [][]transaction.Target{{t}}, Response: c.targetResponse})
}

// Ring says that the proxy forwards the request to the phones, and gives their responses to
// Response. left is the rest of the ring time.
func (c *Call) Ring(left time.Duration) {
	if c.stop == nil { // else the request is routed anew
		c.after(max(0, left), func() { c.fork(NoAnswer) })
	}
}

// Unreachable is in place of Ring if no phone can be rung.
func (c *Call) Unreachable() {
	c.noPhones = true
	c.Send(c.decide(Unreachable))
}

// Response is the transaction.Forward.Response of the phones.
func (c *Call) Response(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if t != nil && slices.Contains(c.MediaGroups, t.To.Group) {
		return c.targetResponse(r, t, m)
	}
	if m.Status() >= 300 && !CallerMayCure(c.Invite, m.Status()) && c.fork(EventOf(m.Status())) {
		c.refusal, c.onlyMedia = m, true
		c.after(mediaTimeout, c.giveUp)
		return transaction.Drop
	}
	return c.pass(t, m)
}

func (c *Call) targetResponse(r *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	switch status := m.Status(); {
	case status == 183 && c.onlyMedia:
		c.after(preconditionTimeout, c.giveUp)
	case status/100 == 2:
		r.CancelPending()
	case status >= 300 && c.noPhones && !r.Cancelled():
		c.giveUp()
		return transaction.Drop
	}
	return c.pass(nil, m)
}

func (c *Call) pass(t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if m.Status() >= 200 {
		c.Stop()
		c.Invite, c.refusal = nil, nil // the transaction keeps the call for repeats of a 2xx
	}
	return c.Proxy.Pass(t, m)
}

func (c *Call) decide(e Event) Decision {
	if c.Invite == nil || c.diverted || slices.ContainsFunc(c.MediaGroups, c.Request.SentTo) {
		return Decision{}
	}
	return Decide(c.User, c.Invite, e)
}

// fork adds the target for an event to the branches, and reports whether there is one.
func (c *Call) fork(e Event) bool {
	t, ok := c.target(c.decide(e))
	c.diverted = c.diverted || ok
	return ok && c.Request.Fork(t, c.targetResponse)
}

func (c *Call) target(d Decision) (transaction.Target, bool) {
	if d.Target == "" {
		return transaction.Target{}, false
	}
	m := c.Invite.Clone()
	m.SetRequestURI(d.Target)
	if d.Withhold {
		m.Remove(sipmsg.PAssertedIdentity)
	} else if d.Assert != "" {
		m.Set(sipmsg.PAssertedIdentity, "<"+d.Assert+">")
	}
	return c.Proxy.Route(m)
}

// giveUp ends the request with the callee's refusal, or with 480 if there was none.
func (c *Call) giveUp() {
	switch refusal := c.refusal; {
	case c.Request.Finished():
	case refusal == nil:
		c.Proxy.Refuse(480)
	case c.pass(nil, refusal) == transaction.Pass:
		c.Request.Pass(refusal)
	}
}

func (c *Call) after(d time.Duration, fn func()) {
	c.Stop()
	c.stop = c.Request.Layer().Env().After(d, fn)
}

// Stop ends the timer, as when the proxy takes the request elsewhere.
func (c *Call) Stop() {
	if c.stop != nil {
		c.stop()
		c.stop = nil
	}
}
