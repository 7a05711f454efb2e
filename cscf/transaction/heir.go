package transaction

import "bellwether/cscf/sipmsg"

// follows reports whether what comes now may have gone through a predecessor.
func (l *Layer) follows() bool {
	return l.cfg.Inherits && (l.cfg.Recovery < 0 || l.env.Now().Sub(l.started) <= 64*l.cfg.T1)
}

// inherits gives send the targets that the INVITE of m had, with our Via and the branch of
// each, if it may have gone through a predecessor.
func (l *Layer) inherits(m *sipmsg.Message, via sipmsg.Via, from Peer, send func(t *Target, ours, branch string)) bool {
	heir, ok := l.user.(Heir)
	if !ok || !l.follows() {
		return false
	}
	return heir.Way(l, m, from, func(targets []Target) {
		defer l.leave(l.enter())
		received := loopPart(m)
		for i := range targets {
			t := &targets[i]
			if t.To.Group == 0 {
				looseNextHop(t.Message)
			}
			ours, id := l.branch(m, via, i, received, t.Message, t.To)
			send(t, ours, id)
		}
	})
}

// relayCancel sends the CANCEL of an INVITE that a predecessor forwarded after
// it; answer answers it when the next hop, the first of several, has done so.
func (l *Layer) relayCancel(m *sipmsg.Message, via sipmsg.Via, from Peer, answer func()) bool {
	answered := false
	once := func() {
		if !answered {
			answered = true
			answer()
		}
	}
	return l.inherits(m, via, from, func(t *Target, ours, id string) {
		k := clientKey(id, "CANCEL")
		if c := l.clients[k]; c != nil {
			if c.state > proceeding { // else its answer is under way
				once()
			}
			return
		}
		to, _ := m.Value(sipmsg.To)
		reason, _ := m.Value(sipmsg.ReasonHeader)
		b := &branch{client: client{layer: l}, target: t, id: id, via: ours}
		c := &client{layer: l, key: k, to: t.To, raw: b.hopRequest("CANCEL", to, reason), over: func(int, *sipmsg.Message) { once() }}
		c.start()
	})
}
