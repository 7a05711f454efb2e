package transaction

import (
	"cmp"
	"time"

	"bellwether/cscf/sipmsg"
)

// client is a client transaction (RFC 3261 §17.1): one branch of a forwarded
// request, or a CANCEL of the layer's own.
type client struct {
	layer    *Layer
	key      key
	to       Peer
	invite   bool
	again    bool // a predecessor, of ours or of the peer, may have had it
	alerted  bool // a provisional response other than 100 has come
	state    state
	raw      []byte // the request while it may have to be repeated, then the ACK
	interval time.Duration
	retry    timer                                  // Timer A or E
	end      timer                                  // Timer B, C, D, F, K or M
	branch   *branch                                // nil for a CANCEL, and for Layer.Send
	hidden   *hidden                                // from its target; nil: nothing
	over     func(status int, resp *sipmsg.Message) // without a branch: gets the final status, and the response if one came; may be nil
}

// start sends the request and registers the transaction in place of one that
// an earlier copy of the same request left behind.
func (c *client) start() {
	l := c.layer
	c.enlist()
	c.again = l.follows() && (l.cfg.Recovery < 0 || l.env.Now().Sub(cmp.Or(l.cfg.Since, l.started)) <= 64*l.cfg.T1)
	sure := c.to.Reliable() && !c.revived()
	if !sure {
		c.interval = l.cfg.T1
		c.retry.set(l, c.interval, c) // Timer A or E
	}
	c.end.set(l, c.timeout(), c)
	var m *sipmsg.Message
	if c.branch != nil {
		m = c.branch.target.Message
	}
	l.pass(c.to, m, c.raw)
	if sure && !c.to.InProcess { // an engine may be succeeded: see Moved
		c.raw = nil
	}
}

// timeout is Timer B or F.
func (c *client) timeout() time.Duration {
	if c.branch.hasResponseTimeout() {
		return c.branch.target.ResponseTimeout
	}
	return 64 * c.layer.cfg.T1
}

// enlist registers the transaction.
func (c *client) enlist() {
	l := c.layer
	if old := l.clients[c.key]; old != nil {
		old.fail(503)
	}
	if l.clients == nil {
		l.clients = make(map[key]*client)
	}
	l.clients[c.key] = c
}

// revived reports whether a predecessor may have sent the request before. Then
// its peer, whatever it is, may have to be found again, and may have answered
// somebody who is no more.
func (c *client) revived() bool { return c.branch != nil && c.branch.revived }

// missed reports whether the request waits for a peer to which nothing can be sent.
func (c *client) missed() bool { return c.state <= proceeding && c.branch != nil && c.branch.lost }

// moved sends the request to the peer's successor, and repeats it as if nothing
// had been heard.
func (c *client) moved() {
	if c.raw == nil && c.branch != nil { // it was let go of
		c.raw = c.branch.bytes()
	}
	if c.raw == nil {
		return
	}
	c.to.InProcess = false
	c.again = true
	c.interval = c.layer.cfg.T1
	c.repeat()
}

func (c *client) receive(m *sipmsg.Message) {
	if c.invite {
		c.receiveInvite(m)
	} else {
		c.receiveOther(m)
	}
}

func (c *client) expire(t *timer) {
	switch {
	case t == &c.end && c.invite:
		c.expireInvite()
	case t == &c.end:
		c.expireOther()
	case c.branch != nil && c.branch.paused:
		c.branch.endPause()
	case c.missed():
		c.branch.probe()
	case c.invite && c.state == proceeding && c.mayMissAlerting():
		c.interval = double(c.interval, c.layer.cfg.T2)
		c.repeat()
	case c.invite:
		c.interval *= 2
		// A phone that has answered a predecessor long ago shall not take the
		// last repeat for a new call.
		if !c.revived() && !c.again || c.interval <= 32*c.layer.cfg.T1 {
			c.repeat()
		}
	case c.state == proceeding:
		c.interval = c.layer.cfg.T2
		c.repeat()
	default:
		c.interval = double(c.interval, c.layer.cfg.T2)
		c.repeat()
	}
}

func (c *client) repeat() {
	c.retry.set(c.layer, c.interval, c)
	if b := c.branch; b != nil {
		b.reach()
	}
	c.layer.send(c.to, c.raw)
}

// fail ends the transaction for want of a final response.
func (c *client) fail(status int) {
	open, b := c.state <= proceeding, c.branch
	c.terminate()
	if b != nil && open {
		b.req.failed(b, status)
	}
	if c.over != nil && open {
		c.over(status, nil)
	}
}

// complete enters the state that absorbs repeats of the final response for d. A
// refusal is repeated by whoever succeeds an engine, also one of this process.
func (c *client) complete(d time.Duration) {
	c.state = completed
	c.retry.clear()
	if c.to.Reliable() && !(c.invite && c.to.InProcess) {
		c.terminate()
	} else {
		c.end.set(c.layer, d, c)
	}
}

func (c *client) terminate() {
	c.state = terminated
	c.raw = nil
	c.retry.clear()
	c.end.clear()
	if c.layer.clients[c.key] == c {
		delete(c.layer.clients, c.key)
	}
}
