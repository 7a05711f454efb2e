package transaction

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// answeredElsewhere tells the other phones why they stop ringing (RFC 3326
// §2, §3.1).
const answeredElsewhere = `SIP;cause=200;text="Call completed elsewhere"`

// reasonAfter returns the Reason for the branches that a 2xx ends. After a mailbox or an attendant
// (RFC 3840, sip.actor) there is none, so that phones and call records have a missed call.
func reasonAfter(answer *sipmsg.Message) string {
	contact, _ := answer.Value(sipmsg.Contact)
	if strings.HasSuffix(contact, `;actor="msg-taker"`) || strings.HasSuffix(contact, `;actor="attendant"`) {
		return ""
	}
	return answeredElsewhere
}

// final is how a branch ended: with a response, or without, m being nil.
type final struct {
	forward *Forward
	target  *Target
	status  int
	m       *sipmsg.Message
	ack     []byte // of m
}

// settle moves the context on when no branch is pending: to the next group,
// to the best response, or to waiting for the role.
func (r *Request) settle() {
	for len(r.live) == 0 && !r.Finished() {
		switch {
		case len(r.waiting) > 0:
			r.startGroup()
		case len(r.finals) > 0:
			r.decide()
		case r.cancelled && !r.held:
			r.Reply(487, "", nil)
		default:
			r.await()
			return
		}
	}
}

// startGroup begins the branches of the next group. They share Max-Breadth;
// no others are pending (RFC 5393 §5.3.3).
func (r *Request) startGroup() {
	g := r.waiting[0]
	r.waiting = r.waiting[1:]
	n := len(g.targets)
	if n > r.breadth {
		r.finals = append(r.finals, final{g.forward, &g.targets[0], 440, nil, nil})
		return
	}
	var begun []*branch
	shares, given := g.shares(r.breadth), 0
	for i := range g.targets {
		own := 1 + g.targets[i].ExtraBreadth
		share := r.breadth/shares*own + min(own, max(0, r.breadth%shares-given))
		given += own
		b := r.newBranch(g.forward, &g.targets[i], g.index+i, share)
		if !b.to.carries(len(b.raw)) || b.to.Group != 0 && !b.target.Message.WithinLimits() {
			r.finals = append(r.finals, final{g.forward, b.target, 513, nil, nil})
			continue
		}
		begun = append(begun, b)
	}
	r.live = append(r.live, begun...)
	if g.kept {
		r.note()
	} else {
		r.keep()
	}
	// A fused hop does not retransmit, so its 100 can wait for tryingDelay.
	if !r.layer.cfg.Promiseless && !r.layer.cfg.Outbox.fused(r.From) {
		r.tx.sendTrying()
	}
	for _, b := range begun {
		b.start()
	}
}

// shares counts those of a Max-Breadth, and takes its ExtraBreadth from a target for which there is no room.
func (g group) shares(breadth int) int {
	n := len(g.targets)
	for i := range g.targets {
		if t := &g.targets[i]; n+t.ExtraBreadth > breadth {
			t.ExtraBreadth = 0
		} else {
			n += t.ExtraBreadth
		}
	}
	return n
}

// moved notes of the targets that wait that a group may be in another process.
func (r *Request) moved(group uint32) {
	for _, g := range r.waiting {
		for i := range g.targets {
			if to := &g.targets[i].To; to.Group == group {
				to.InProcess = false
			}
		}
	}
}

// provisional takes a 1xx. 100 is for this hop only, and no other method than
// INVITE has others (RFC 4320 §4.1).
func (r *Request) provisional(b *branch, m *sipmsg.Message) {
	if r.decided || r.Finished() || b.abandoned {
		return
	}
	if m.Status() == 100 {
		if r.layer.cfg.Promiseless {
			r.tx.sendTrying()
		}
		return
	}
	r.deliver(b.forward, b.target, m)
}

// succeeded takes a 2xx: the first to any request, and every one and its
// repeats to an INVITE, from whatever branch (RFC 3261 §16.7 step 5, RFC 6026
// §8.3). The other branches are cancelled.
func (r *Request) succeeded(b *branch, m *sipmsg.Message) {
	if b.abandoned && b.own { // the role hangs up, and the other branches go on
		r.deliver(b.forward, b.target, m)
		return
	}
	r.end(b)
	if !b.invite && (r.decided || r.Finished()) {
		r.settle()
		return
	}
	r.decided = true
	refusals, callID := len(r.finals), r.Message.CallID()
	r.waiting, r.finals = nil, nil
	r.answered = r.answered || b.invite
	verdict := r.show(b.forward, b.target, m) // first, so that a successor finds the role's record, or ours as it was
	switch {
	case !b.invite:
	case len(r.live) > 0:
		r.note()
	case refusals > 0:
		r.layer.afterSent(callID, r.tx.drop)
	default:
		r.tx.drop() // a 2xx that is lost is repeated, and passes without a transaction
	}
	r.carryOut(verdict, m)
	r.cancelLive(reasonAfter(m))
	r.settle()
}

// refused takes a final response other than 2xx. 6xx speaks for all targets
// (RFC 3261 §16.7 step 5).
func (r *Request) refused(b *branch, m *sipmsg.Message) {
	if b.abandoned {
		return
	}
	status := m.Status()
	if b.timedOut && status == 487 {
		r.failed(b, 408)
		return
	}
	r.end(b)
	if !r.decided && !r.Finished() && r.counts(b) {
		r.finals = append(r.finals, final{b.forward, b.target, status, m, b.ack})
		if status >= 600 && !b.forward.SeveralUsers {
			r.waiting = nil
			r.cancelLive("")
		}
		r.endOthers(r.finals[len(r.finals)-1])
	}
	r.settle()
}

// failed takes the end of a branch that had no final response.
func (r *Request) failed(b *branch, status int) {
	if b.abandoned {
		return
	}
	r.end(b)
	r.outcome.rangOut = r.outcome.rangOut || b.timedOut
	if r.cancelled { // that is what ended the branch, whatever else did
		status = 487
	}
	if !r.decided && !r.Finished() && b.forward.Failed != nil {
		b.forward.Failed(r, b.target, status)
	}
	if !r.decided && !r.Finished() && r.counts(b) {
		r.finals = append(r.finals, final{b.forward, b.target, status, nil, b.ack})
		r.note()
	}
	r.settle()
}

func (r *Request) end(b *branch) {
	if i := slices.Index(r.live, b); i >= 0 {
		r.live = slices.Delete(r.live, i, i+1)
	}
	if r.answered && len(r.live) == 0 {
		r.layer.afterSent(r.Message.CallID(), r.tx.drop) // a successor may have to send the last ACK
	}
}

// deliver shows the role a response and sends it upstream unless it objects.
func (r *Request) deliver(f *Forward, t *Target, m *sipmsg.Message) { r.carryOut(r.show(f, t, m), m) }

func (r *Request) show(f *Forward, t *Target, m *sipmsg.Message) Verdict {
	if f.Response == nil {
		return Pass
	}
	return f.Response(r, t, m)
}

func (r *Request) carryOut(verdict Verdict, m *sipmsg.Message) {
	switch {
	case verdict == Pass:
		r.send(m)
	case verdict == Hold && m.Status() >= 200 && r.decided:
		r.held = true
	}
}

// decide sends the best final response (RFC 3261 §16.7 steps 6 and 7).
func (r *Request) decide() {
	finals := r.finals
	r.finals = nil
	r.decided = true
	if !r.tx.invite() {
		// No 408 goes upstream (RFC 4320 §4.2).
		finals = slices.DeleteFunc(finals, func(f final) bool { return f.status == 408 })
		if len(finals) == 0 {
			r.tx.silence()
			return
		}
	}
	if r.layer.cfg.Promiseless && !slices.ContainsFunc(finals, func(f final) bool { return f.status != 408 || f.m != nil }) {
		r.tx.terminate() // who sent it waits no longer than we did
		return
	}
	best := slices.MinFunc(finals, func(a, b final) int { return a.rank() - b.rank() })
	if i := slices.IndexFunc(finals, func(f final) bool { return f.status == 487 }); i >= 0 && r.cancelled {
		best = finals[i] // whatever the other targets had said
	}
	r.outcome.chose(best)
	m := best.m
	switch {
	case best.status == 503:
		m = r.respond(500, "")
	case best.status == 430: // means nothing beyond us, who chose the flow (RFC 5626 §5.3)
		m = r.respond(480, "")
	case m == nil:
		m = r.respond(best.status, "")
	case best.status == 401 || best.status == 407:
		gatherChallenges(m, finals)
	}
	r.deciding = finals
	r.deliver(best.forward, best.target, m)
	r.deciding = nil
}

// rank orders final responses, the best first: 6xx, then the lowest class,
// and within a class first those that help the client to try again. Then comes
// 486, which tells of a phone that could take the call. A 408, a
// flow that failed, and the 503 that another hop must not take for ours, come
// last in theirs. Ties go to the first that came.
func rank(status int) int {
	class := status / 100 * 10
	switch {
	case status >= 600:
		return 0
	case status == 401 || status == 407:
		return class
	case status == 415 || status == 420 || status == 484:
		return class + 1
	case status == 486:
		return class + 2
	case status == 408 || status == 430 || status == 503:
		return class + 5
	}
	return class + 4
}

// rank puts a 480 with Warning 380 last in its class: that target was never
// asked, because it has no TLS (RFC 5630 §5.3).
func (f final) rank() int {
	switch {
	case !f.forward.SeveralUsers:
	case f.status == 600 || f.status == 603:
		return rank(486) + 1
	case f.status >= 600:
		return rank(503) + 1
	}
	if f.status == 480 && f.m != nil {
		if warning, _ := f.m.Value(sipmsg.Warning); strings.HasPrefix(warning, "380 ") {
			return rank(408) + 1
		}
	}
	return rank(f.status)
}

// gatherChallenges adds to m the challenges of all other 401 and 407.
func gatherChallenges(m *sipmsg.Message, finals []final) {
	for _, f := range finals {
		if f.m == nil || f.m == m || f.status != 401 && f.status != 407 {
			continue
		}
		for _, h := range [...]sipmsg.Header{sipmsg.WWWAuthenticate, sipmsg.ProxyAuthenticate} {
			for challenge := range f.m.Values(h) {
				m.Add(h, challenge)
			}
		}
	}
}
