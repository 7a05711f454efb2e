package chord

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Arcs are copied under a window, so that other messages do not queue behind them on a
// slow link. The window grows while the round trip stays near its minimum, as in LEDBAT (RFC 6817).
const (
	// batchBytes is about what one MsgBatch carries, and the smallest window.
	batchBytes  = 8 << 10
	maxWindow   = 1 << 20
	targetDelay = 50 * time.Millisecond
	// ackTicks is how long a MsgBatch without its MsgStored takes up the window.
	ackTicks = 2 * timeoutTicks
)

// purpose says what a transfer is for. A lower one goes first.
type purpose int

const (
	toFill    purpose = iota // keys wait for it
	toCompare                // the answer to another MsgSync
	toReplica                // from the owner
	toFetch                  // large records
)

// transfer is records that are still to be sent. They are read when their turn comes.
type transfer struct {
	purpose    purpose
	owner      VNode // of the arc
	start, end ID    // what is left of the arc
	small      bool  // send the arc's small records
	offer      bool  // offer its large ones
	fetched    []Offer
	last       Message // follows the records, unless it has no Type
}

// batch is a MsgBatch that is not acknowledged yet.
type batch struct {
	seq   uint64
	size  int
	large bool
	sent  time.Time
	tick  int
}

// stream is the transfers to one peer.
type stream struct {
	queue    []*transfer // by purpose
	inFlight []batch
	window   int           // in bytes
	minRTT   time.Duration // 0: not measured
	used     int           // the tick of the last MsgBatch
}

func (s *stream) bytesInFlight() (size int) {
	for _, b := range s.inFlight {
		size += b.size
	}
	return size
}

// startTransfer replaces an earlier transfer of the same purpose and owner.
func (n *Node) startTransfer(to Peer, t *transfer) {
	s := cmp.Or(n.streams[to], &stream{window: batchBytes})
	s.queue = slices.DeleteFunc(s.queue, func(old *transfer) bool { return old.purpose == t.purpose && old.owner == t.owner })
	if m, _ := n.nextBatch(*t); m.Type == 0 {
		n.endTransfer(t)
		return
	}
	if n.streams[to] = s; len(s.inFlight) == 0 {
		n.sendBatch(to, Message{Type: MsgBatch}) // measures the round trip alone
	}
	s.queue = append(s.queue, t)
	slices.SortStableFunc(s.queue, func(a, b *transfer) int { return int(a.purpose - b.purpose) })
	n.advanceStream(to)
}

func (n *Node) endTransfer(t *transfer) {
	if t.last.Type != 0 {
		n.send(t.last)
	}
}

// nextBatch returns a MsgBatch and what is then left of t, or no message at the end.
func (n *Node) nextBatch(t transfer) (m Message, rest transfer) {
	size := 0
	for ; size == 0 && len(t.fetched) > 0; t.fetched = t.fetched[1:] {
		if it := n.store.item(t.fetched[0].Key, t.fetched[0].Name); it != nil && !passed(it.Forgotten, n.now) {
			m.Records = []Record{it.record(n.now)}
			size = m.size()
		}
	}
	if t.small || t.offer {
		more := false
		for e := range n.store.arc(t.start, t.end) {
			if more = size >= batchBytes; more {
				break
			}
			part := e.contents(n.now, t.small, t.offer)
			m.Records, m.Offers = append(m.Records, part.Records...), append(m.Offers, part.Offers...)
			size, t.start = size+part.size(), e.id
		}
		t.small, t.offer = t.small && more, t.offer && more
	}
	if size > 0 {
		m.Type = MsgBatch
	}
	return m, t
}

func (n *Node) advanceStream(to Peer) {
	for s := n.streams[to]; len(s.queue) > 0 && s.bytesInFlight() < s.window; {
		t := s.queue[0]
		if inFlight := s.bytesInFlight(); t.purpose == toFetch && (inFlight > 0 && inFlight+MaxRecord > s.window || n.sendsLargeBeside(s)) {
			return
		}
		var m Message
		if m, *t = n.nextBatch(*t); m.Type != 0 {
			n.sendBatch(to, m)
		}
		if !t.small && !t.offer && len(t.fetched) == 0 {
			s.queue = s.queue[1:]
			n.endTransfer(t)
		}
	}
}

func (n *Node) sendBatch(to Peer, m Message) {
	s := n.streams[to]
	m.To, m.Seq, s.used = to, n.nextSeq(), n.ticks
	s.inFlight = append(s.inFlight, batch{m.Seq, m.size(), slices.ContainsFunc(m.Records, Record.large), n.now, n.ticks})
	n.send(m)
}

// sendsLargeBeside reports whether a large record is under way to another peer. One for
// each would fill a slow uplink.
func (n *Node) sendsLargeBeside(s *stream) bool {
	for _, other := range n.streams {
		if other != s && slices.ContainsFunc(other.inFlight, func(b batch) bool { return b.large }) {
			return true
		}
	}
	return false
}

func (n *Node) advanceStreams() {
	for _, p := range slices.Sorted(maps.Keys(n.streams)) {
		n.advanceStream(p)
	}
}

func (n *Node) receiveBatch(m Message) {
	if n.accept(m.From, m); !slices.ContainsFunc(m.Records, Record.large) {
		n.copied += m.size()
		for _, v := range n.vnodes {
			if slices.Contains(v.sync.waiting, m.From) {
				v.sync.since = n.ticks // its answer is in the queue
			}
		}
	} else if m.From == n.fetch.from {
		n.fetch.heard = n.ticks
	}
	n.send(Message{Type: MsgStored, To: m.From, Seq: m.Seq, Durable: true})
}

// acknowledgeBatch takes the MsgStored of a MsgBatch.
func (n *Node) acknowledgeBatch(m Message) {
	s := n.streams[m.From]
	if s == nil {
		return
	}
	i := slices.IndexFunc(s.inFlight, func(b batch) bool { return b.seq == m.Seq })
	if i < 0 {
		return
	}
	size, rtt := s.inFlight[i].size, max(1, n.now.Sub(s.inFlight[i].sent))
	if s.minRTT == 0 || rtt < s.minRTT {
		s.minRTT = rtt
	}
	if rtt > s.minRTT+targetDelay {
		s.window = max(batchBytes, s.window-min(2*size, s.window/2))
	} else if s.bytesInFlight()+size >= s.window {
		s.window = min(maxWindow, s.window+min(size, s.window))
	}
	s.inFlight = slices.Delete(s.inFlight, i, i+1)
	n.advanceStreams()
}

func (n *Node) tickStreams() {
	maps.DeleteFunc(n.streams, func(_ Peer, s *stream) bool {
		s.inFlight = slices.DeleteFunc(s.inFlight, func(b batch) bool { return n.ticks-b.tick > ackTicks })
		if n.ticks-s.used > ackTicks {
			s.window = batchBytes
		}
		return len(s.queue) == 0 && n.ticks-s.used > contactTicks
	})
	n.advanceStreams()
}

// copying reports whether v's arc is on its way to a replica.
func (n *Node) copying(v *vnode) bool {
	for _, s := range n.streams {
		if slices.ContainsFunc(s.queue, func(t *transfer) bool { return t.owner == v.VNode }) {
			return true
		}
	}
	return false
}
