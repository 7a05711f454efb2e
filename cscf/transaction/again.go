package transaction

import "bellwether/cscf/sipmsg"

// superseded is the status under which a refusal is recorded once its target is tried again. Any
// other ranks before it, and a successor still acknowledges it.
const superseded = 503

// isSecondTry reports whether an outgoing request is one of Forward.Again. The role may also give
// that at once, for an INVITE that is repeated to a successor.
func (r *Request) isSecondTry(f *Forward, m *sipmsg.Message) bool {
	if f.Again == nil {
		return false
	}
	received, _ := r.Message.CSeq()
	sent, _ := m.CSeq()
	return sent != received
}

// branchIndex gives a second try a branch of its own.
func (r *Request) branchIndex(f *Forward, m *sipmsg.Message, index int) int {
	if r.isSecondTry(f, m) {
		return index + maxTargets
	}
	return index
}

// objectsToRepetition recognises what a phone may say to a second try as such. The caller then gets
// 488, for which it may have another offer.
func objectsToRepetition(status int) bool {
	return status == 400 || status == 481 || status == 482 || status == 491 || status/100 == 5
}

// tryAgain reports whether a second try has replaced a refused branch.
func (b *branch) tryAgain() bool {
	r, f, t, l := b.req, b.forward, b.target, b.layer
	if f.Again == nil || r.decided || r.Finished() {
		return false
	}
	if r.isSecondTry(f, t.Message) {
		if objectsToRepetition(b.final.Status()) {
			b.final = b.final.Response(488, "", "")
		}
		cseq, _ := r.Message.Value(sipmsg.CSeq)
		b.final.Set(sipmsg.CSeq, cseq)
		return false
	}
	if b.cancelled || b.abandoned {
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
