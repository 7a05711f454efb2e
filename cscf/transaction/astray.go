package transaction

import "time"

// reach finds the target where it is by now.
func (b *branch) reach() {
	if b.target != nil && b.target.Reach != nil {
		was := b.to
		b.to = b.target.Reach()
		b.awaitResponse(was)
	}
}

// patience is for how long the target is looked for once its peer is lost.
func (b *branch) patience() time.Duration {
	switch {
	case b.revived, b.invite && b.state == proceeding:
		return 64 * b.layer.cfg.T1
	case b.forward.Patience != nil:
		return b.forward.Patience(b.to)
	}
	return 0
}

// astray takes note that a branch has lost its peer, and reports whether its target
// is looked for.
func (b *branch) astray() bool {
	l, was := b.layer, b.to
	if b.sought.IsZero() {
		patience := b.patience()
		if patience == 0 {
			return false
		}
		b.sought = l.env.Now().Add(patience)
	}
	if f := b.forward.Lost; f != nil {
		f(was)
	}
	if b.reached(); b.to != was {
		return true
	}
	if !b.lost { // however long other ways took, Lost has a moment to find one more
		b.lost = true
		b.end.set(l, max(b.sought.Sub(l.env.Now()), 2*l.cfg.T1), &b.client)
	}
	if b.retry.stop == nil { // news of others at the same peer does not put it off
		b.retry.set(l, l.cfg.T1, &b.client)
	}
	return true
}

// probe tries a peer that was lost once more: only the way to it may have been. If it
// still is, that is told again.
func (b *branch) probe() {
	switch b.reached(); {
	case !b.lost:
	case b.cancelSent:
		b.startCancel()
	default:
		b.layer.send(b.to, b.bytes())
	}
}

// reached sends what waits for an answer where the target is by now, if that is
// elsewhere: the request, which the phone knows by its branch, or the CANCEL.
func (b *branch) reached() {
	l, was := b.layer, b.to
	if b.reach(); b.to == was || b.state > proceeding {
		return
	}
	if b.lost {
		b.lost = false
		b.retry.clear()
		b.end.set(l, 64*l.cfg.T1, &b.client)
	}
	if b.cancelSent {
		b.sendCancel()
		return
	}
	raw := b.bytes()
	if b.state == trying && (b.revived || !b.to.Reliable()) {
		b.raw, b.interval = raw, l.cfg.T1
		b.retry.set(l, b.interval, &b.client) // Timer A or E
	}
	l.send(b.to, raw)
	if b.invite && b.state == proceeding {
		b.end.set(l, b.ring.Sub(l.env.Now()), &b.client)
	}
}
