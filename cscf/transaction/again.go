package transaction

import "bellwether/cscf/sipmsg"

// superseded is the status under which a refusal is recorded once its target is tried again. Any
// other ranks before it, and a successor still acknowledges it.
const superseded = 503

// try returns how many tries of Forward.Again an outgoing request is after the first. The role may
// also give a later one at once, for an INVITE that is repeated to a successor.
func (r *Request) try(f *Forward, m *sipmsg.Message) int {
	if f.Again == nil {
		return 0
	}
	received, _ := r.Message.CSeq()
	sent, _ := m.CSeq()
	return int(received - sent)
}

// branchIndex gives each try a branch of its own.
func (r *Request) branchIndex(f *Forward, m *sipmsg.Message, index int) int {
	return index + r.try(f, m)*maxTargets
}

// objectsToRepetition recognises what a phone may say to a second try as such. The caller then gets
// 488, for which it may have another offer.
func objectsToRepetition(status int) bool {
	return status == 400 || status == 481 || status == 482 || status == 491 || status/100 == 5
}

// repeatsEarlierStep reports whether a 482 is for an INVITE with the same CSeq that the peer has had
// in another transaction of the call, which a predecessor may have sent; see awaitTimerI.
func (b *branch) repeatsEarlierStep() bool {
	if b.final.Status() != 482 {
		return false
	}
	if b.again {
		return true
	}
	number, _ := b.target.Message.CSeq()
	for _, c := range b.layer.clients {
		if c == &b.client || !c.invite || c.to != b.to {
			continue
		}
		m, err := sipmsg.Parse(c.raw) // the INVITE or its ACK
		if err != nil {
			continue
		}
		if other, _ := m.CSeq(); other == number && m.CallID() == b.req.Message.CallID() {
			return true
		}
	}
	return false
}

// tryAgain reports whether a further try has replaced a refused branch.
func (b *branch) tryAgain() bool {
	r, f, t, l := b.req, b.forward, b.target, b.layer
	if f.Again == nil || r.decided || r.Finished() {
		return false
	}
	repeated := r.try(f, t.Message) > 0
	if repeated {
		cseq, _ := r.Message.Value(sipmsg.CSeq)
		b.final.Set(sipmsg.CSeq, cseq)
	}
	merged := b.repeatsEarlierStep()
	if repeated && objectsToRepetition(b.final.Status()) && !merged {
		b.final = b.final.Response(488, "", "")
		return false
	}
	if b.cancelled || b.abandoned || b.final.Status() == 482 && (!merged || b.ringsAlready()) {
		return false
	}
	m := f.Again(t, b.final)
	if m == nil {
		return false
	}
	b.reach()
	t.Message, t.To = m, b.to
	next := r.newBranch(f, t, b.index, breadth(m))
	if !next.to.carries(len(next.raw)) {
		return false
	}
	r.end(b)
	r.live, r.finals = append(r.live, next), append(r.finals, final{f, t, superseded, nil, b.ack})
	r.keep()
	// Timer D runs on any transport: a successor may hear the refusal twice, and would relay a stray one.
	b.state, b.raw = completed, b.ack
	b.end.set(l, 64*l.cfg.T1, &b.client)
	l.send(b.to, b.ack)
	b.release()
	next.start()
	return true
}
