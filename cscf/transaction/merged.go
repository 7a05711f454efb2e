package transaction

import "hash/maphash"

// A phone on UDP keeps the transaction of a refused INVITE for T4 after its ACK. Some take a
// further branch of that call for a merged request meanwhile (RFC 3261 §8.2.2.2), as when a group's
// overflow is one of its members. That branch is sent again when the phone has forgotten both.

// awaitTimerI reports whether a branch that a phone has refused in that way goes on.
func (b *branch) awaitTimerI() bool {
	l := b.layer
	if b.final.Status() != 482 || !b.target.Phone || b.req.Message.ToTag() != "" || b.to.Reliable() || b.cancelled || b.abandoned || b.merged || b.ringsAlready() || b.refusedTogether() {
		return false
	}
	l.send(b.to, b.ack)
	b.state, b.merged, b.paused, b.final, b.ack = trying, true, true, nil, nil
	b.end.clear()
	b.retry.set(l, l.cfg.T4+l.cfg.T1/2, &b.client)
	return true
}

// ringsAlready reports whether another branch of the call is pending at the same peer.
func (b *branch) ringsAlready() bool {
	for _, c := range b.layer.clients {
		other := c.branch
		if other != nil && other != b && c.invite && c.to == b.to && c.state <= proceeding && !other.cancelled && other.req.Message.CallID() == b.req.Message.CallID() {
			return true
		}
	}
	return false
}

// refusal outlasts the messages of a branch that a phone has refused by itself.
type refusal struct {
	call   uint64 // hash of the Call-ID
	serial uint64 // of the layer's last branch at that time
}

func (b *branch) noteRefusal() {
	if b.target.Phone && !b.cancelled && b.final.Status() != 482 {
		b.refusal = refusal{maphash.String(callSeed, b.final.CallID()), b.layer.serial}
	}
}

// refusedTogether reports whether the same peer has refused another branch of the call since this one began.
func (b *branch) refusedTogether() bool {
	call := maphash.String(callSeed, b.final.CallID())
	for _, c := range b.layer.clients {
		if other := c.branch; other != nil && c.to == b.to && other.refusal.call == call && other.refusal.serial >= b.serial {
			return true
		}
	}
	return false
}

// endPause sends the INVITE again, unless it was cancelled.
func (b *branch) endPause() {
	b.paused = false
	if b.cancelled {
		b.fail(487)
		return
	}
	b.raw = b.bytes()
	b.interval = b.layer.cfg.T1
	b.end.set(b.layer, b.timeout(), &b.client)
	b.repeat()
}
