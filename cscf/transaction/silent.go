package transaction

import "time"

// hasResponseTimeout reports whether a branch is an INVITE that waits for its first response, and
// not for all of Timer B.
func (b *branch) hasResponseTimeout() bool {
	return b != nil && b.invite && b.state == trying && !b.abandoned && b.target.ResponseTimeout > 0
}

// giveUpSilent ends such a branch, unless its target is still looked for. The transaction stays, to
// cancel a target that responds after all.
func (b *branch) giveUpSilent() {
	l := b.layer
	if left := b.sought.Sub(l.env.Now()); left > 0 {
		b.end.set(l, left, &b.client)
		return
	}
	b.retry.clear()
	b.end.set(l, 64*l.cfg.T1, &b.client)
	b.cancel("")
	b.req.failed(b, 430)
	b.abandoned = true
}

// inheritedTimeout is the ResponseTimeout of a predecessor's branch. The target of an old one has
// responded, or the branch would have ended.
func (l *Layer) inheritedTimeout(kb keptBranch, timeout time.Duration) time.Duration {
	began := l.onClock(time.UnixMilli(kb.Ring)).Add(-l.cfg.TimerC - slack)
	if l.env.Now().Sub(began) > 2*timeout {
		return 0
	}
	return timeout
}
