package chord

import "slices"

// A periodic pass over a keeper's copies begins with totals. The keeper asks each super node that it
// knows for the sum of the digests of the keys that this serves and the keeper keeps. If these add
// up to the sum of its copies, the pass is over.

// totals is the state of that question.
type totals struct {
	seq     uint64 // 0: none is pending
	waiting []Peer
	missing uint64 // the keeper's own sum, less the answers
}

// askTotals returns the copies that are to be compared one by one: all, if that costs no more.
func (n *Node) askTotals(copies []ID) []ID {
	t := totals{waiting: n.Peers()}
	foreign := 0
	for _, id := range copies {
		if e := n.store.get(id); n.serving(id) == nil {
			foreign, t.missing = foreign+1, t.missing+e.digest(n.now)
		}
	}
	if len(t.waiting) == 0 || foreign <= len(t.waiting) {
		return copies
	}
	t.seq = n.nextSeq()
	for _, p := range t.waiting {
		n.send(Message{Type: MsgAskTotal, To: p, Seq: t.seq})
	}
	n.copies.totals = t
	return nil
}

func (n *Node) answerTotal(m Message) {
	answer, keeper := Message{Type: MsgTotal, To: m.From, Seq: m.Seq}, Keeper(m.From, 0).Name
	for e := range n.store.all() {
		if e.names(keeper, n.now) && n.serving(e.id) != nil {
			answer.Digest += e.digest(n.now)
		}
	}
	n.send(answer)
}

func (n *Node) receiveTotal(m Message) {
	t := &n.copies.totals
	i := slices.Index(t.waiting, m.From)
	if m.Seq != t.seq || i < 0 {
		return
	}
	t.waiting, t.missing = slices.Delete(t.waiting, i, i+1), t.missing-m.Digest
	if len(t.waiting) == 0 && t.missing == 0 {
		*t = totals{}
	}
}

// failed reports whether the copies must be compared one by one, some ticks after the question.
func (t totals) failed(waited int) bool {
	return t.seq != 0 && (len(t.waiting) == 0 || waited > timeoutTicks)
}
