package transaction

import (
	"strconv"
	"time"

	"bellwether/cscf/sipmsg"
)

// branch is the client transaction of one target and what the response
// context knows of it.
type branch struct {
	client
	req        *Request
	forward    *Forward
	target     *Target
	index      int             // fork index
	id         string          // branch parameter of our Via
	via        string          // our Via
	ring       time.Time       // when Timer C ends it
	noted      time.Time       // until when the record lets it ring
	final      *sipmsg.Message // other than 2xx
	ack        []byte          // of final
	quiet      time.Time       // what it hears until then tells nothing new
	own        bool            // our Via is the only one, see UserAgent
	revived    bool            // a predecessor began it
	cancelled  bool            // a CANCEL was sent, or waits for a provisional response
	cancelSent bool            // it was sent
	abandoned  bool            // see Request.Abandon
	timedOut   bool            // Timer C cancelled it
	merged     bool            // see awaitTimerI
	paused     bool            // by that
	serial     uint64          // in the order in which the layer has made its branches
	refusal    refusal         // see refusedTogether
	unheard    bool            // see awaitResponse
	lost       bool            // nothing can be sent to its peer
	sought     time.Time       // until when its target is looked for; zero: it is not
	reason     string          // the CANCEL's Reason
	tag        string          // of the early dialog with a phone on a connection
}

// newBranch forwards the request to a target. breadth is its Max-Breadth.
func (r *Request) newBranch(f *Forward, t *Target, index, breadth int) *branch {
	l := r.layer
	if t.Message == r.Message {
		t.Message = r.Message.Clone()
	}
	m := t.Message
	if t.To.Group == 0 {
		looseNextHop(m)
	}
	via, id := l.branch(r.Message, r.via, r.branchIndex(f, m, index), r.loop, m, t.To)
	_, proxied := m.Value(sipmsg.ViaHeader)
	if !proxied {
		via += rport
	}
	if t.Leg {
		via += ";" + legParam
	}
	l.serial++
	b := &branch{req: r, forward: f, target: t, index: index, serial: l.serial, id: id, via: via, own: !proxied, ring: l.env.Now().Add(l.cfg.TimerC)}
	countHop(m)
	m.Set(sipmsg.MaxBreadth, strconv.Itoa(breadth))
	m.Push(sipmsg.ViaHeader, b.via)
	b.client = client{
		layer: l, key: clientKey(id, m.Method()), to: t.To, invite: m.Method() == "INVITE", branch: b,
	}
	if b.invite || !t.To.InProcess { // to be recorded or retransmitted
		b.raw = m.Freeze()
		b.fit()
	}
	return b
}

// Unsent returns a request that was forwarded to an engine as it was before, for another try.
func (r *Request) Unsent(forwarded *sipmsg.Message) *sipmsg.Message {
	m := forwarded.Clone()
	m.Pop(sipmsg.ViaHeader)
	if hops, ok := r.Message.Value(sipmsg.MaxForwards); ok {
		m.Set(sipmsg.MaxForwards, hops)
	} else {
		m.Remove(sipmsg.MaxForwards)
	}
	return m
}

// heard is called for each provisional response to an INVITE. Timer C counts
// from the start, and again from each one other than 100 (RFC 3261 §16.7 step
// 2). A CANCEL that had to wait goes out (RFC 3261 §9.1).
func (b *branch) heard(status int) {
	l := b.layer
	b.lost, b.sought = false, time.Time{}
	switch {
	case b.cancelSent:
	case b.cancelled:
		b.sendCancel()
	default:
		now := l.env.Now()
		if status > 100 && !now.Before(b.quiet) {
			b.ring = now.Add(l.cfg.TimerC)
			if b.ring.After(b.noted) {
				b.req.note()
			}
		}
		b.end.set(l, b.ring.Sub(now), &b.client)
	}
}

// conclude ends the branch with its final response, other than 2xx.
func (b *branch) conclude() {
	l, m, r, ack := b.layer, b.final, b.req, b.ack
	acknowledge := func() {
		b.reach()
		l.send(b.to, ack)
		if b.state == completed {
			b.raw = ack
		}
	}
	b.complete(64 * l.cfg.T1) // Timer D
	if !l.cfg.Promiseless {
		acknowledge()
	}
	r.refused(b, m)
	if l.cfg.Promiseless {
		r.tx.afterAck(acknowledge)
	}
	b.release()
}

// cancel asks the target of an INVITE to give up; reason is the value of the
// CANCEL's Reason header or "".
func (b *branch) cancel(reason string) {
	if !b.invite || b.cancelled || b.state > proceeding {
		return
	}
	b.cancelled = true
	b.reason = reason
	if b.paused {
		b.retry.set(b.layer, 0, &b.client)
	}
	if b.state == proceeding {
		b.sendCancel()
	}
}

// sendCancel sends the CANCEL as a transaction of its own and gives the
// INVITE 64*T1 to end (RFC 3261 §9.1).
func (b *branch) sendCancel() {
	b.cancelSent = true
	b.reach()
	b.end.set(b.layer, 64*b.layer.cfg.T1, &b.client)
	b.startCancel()
}

func (b *branch) startCancel() {
	to, _ := b.target.Message.Value(sipmsg.To)
	c := &client{layer: b.layer, key: clientKey(b.id, "CANCEL"), to: b.to, raw: b.hopRequest("CANCEL", to, b.reason)}
	if b.layer.cfg.Promiseless {
		r := b.req
		c.over = func(int, *sipmsg.Message) { r.confirmCancel() }
	}
	c.start()
}

// hopRequest is a request that belongs to the INVITE's transaction: a CANCEL
// (RFC 3261 §9.1) or the ACK of a non-2xx (§17.1.1.3). It has the INVITE's
// Request-URI, branch, Route, From, Call-ID and CSeq number.
func (b *branch) hopRequest(method, to, reason string) []byte {
	m := b.target.Message
	number, _ := m.CSeq()
	from, _ := m.Value(sipmsg.From)
	out := make([]byte, 0, 512)
	out = append(out, method...)
	out = append(out, ' ')
	out = append(out, m.RequestURI()...)
	out = append(out, " SIP/2.0\r\n"...)
	line := func(h sipmsg.Header, value string) {
		out = append(out, h.String()...)
		out = append(out, ": "...)
		out = append(out, value...)
		out = append(out, "\r\n"...)
	}
	line(sipmsg.ViaHeader, b.via)
	line(sipmsg.MaxForwards, "70")
	for route := range m.Values(sipmsg.Route) {
		line(sipmsg.Route, route)
	}
	line(sipmsg.From, from)
	line(sipmsg.To, to)
	line(sipmsg.CallID, m.CallID())
	line(sipmsg.CSeq, strconv.FormatUint(uint64(number), 10)+" "+method)
	if reason != "" {
		line(sipmsg.ReasonHeader, reason)
	}
	line(sipmsg.ContentLength, "0")
	return append(out, "\r\n"...)
}

// release lets go of the request once nothing is owed upstream: the client
// transaction may have to absorb repeats for long.
func (b *branch) release() {
	b.req, b.forward, b.target, b.final, b.ack = nil, nil, nil, nil, nil
	b.forgetSent()
}

// lighten lets go of all that repeats of a 2xx do not need. They may come for 64*T1, and
// the INVITEs of so long would be most of what a busy process holds.
func (b *branch) lighten() {
	b.forward = &Forward{Response: b.forward.Response}
	b.target = &Target{To: b.target.To, Any: b.target.Any, Reach: b.target.Reach}
	b.id, b.via = "", ""
	b.forgetSent()
}
