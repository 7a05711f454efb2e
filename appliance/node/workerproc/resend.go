package workerproc

import (
	"bytes"
	"sync"
	"time"

	"bellwether/controller/link"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	// arrivesWithin is after what time the front of another node has what was
	// given to its link, if the link goes on: one that is silent ends sooner.
	arrivesWithin = 2 * time.Second
	// relinkWithin is how long the link of a way that is cut may take to come
	// back by another way.
	relinkWithin = time.Second
	maxDoubts    = 4096
	maxDoubtSize = 8 << 20 // bytes
)

// doubts are messages for phones that are connected to another node, which may
// get lost with the link to that node's front. Nobody repeats what goes over a
// connection, so responses, and requests that still wait for their first, are sent
// again over the next link; a phone that has one already takes the second for a
// repetition (RFC 3261 §17.1, §17.2).
type doubts struct {
	mu    sync.Mutex
	nodes map[string]*doubt
}

// doubt is that of one node's front.
type doubt struct {
	given []givenFrame // the oldest first
	bytes int
	lost  time.Time // when the link ended; zero: it is there
}

type givenFrame struct {
	link.SIP
	at   time.Time
	held bool // there was no link to give it to
}

// of is called with mu held. Nodes are those with a front, so they are few.
func (d *doubts) of(node string) *doubt {
	if d.nodes == nil {
		d.nodes = map[string]*doubt{}
	}
	if d.nodes[node] == nil {
		d.nodes[node] = &doubt{}
	}
	return d.nodes[node]
}

// given notes a message that a link took. If the link may be idle, the message stays in
// doubt for longer.
func (d *doubts) given(node string, s *link.SIP, now time.Time, mayIdle bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := givenFrame{SIP: *s, at: now}
	if mayIdle {
		g.at = now.Add(link.IdleExtra)
	}
	d.of(node).put(g, now)
}

// hold keeps a message until there is a link again; false: that takes too long.
func (d *doubts) hold(node string, s *link.SIP, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.of(node)
	if n.lost.IsZero() || now.Sub(n.lost) >= relinkWithin {
		return false
	}
	n.put(givenFrame{SIP: *s, at: now, held: true}, now)
	return true
}

func (n *doubt) put(g givenFrame, now time.Time) {
	if !n.lost.IsZero() {
		now = n.lost // time stands still for those that were given before
	}
	n.given, n.bytes = append(n.given, g), n.bytes+len(g.Raw)
	drop := 0
	for _, old := range n.given {
		if now.Sub(old.at) <= arrivesWithin && len(n.given)-drop <= maxDoubts && n.bytes <= maxDoubtSize {
			break
		}
		n.bytes -= len(old.Raw)
		drop++
	}
	clear(n.given[:drop])
	n.given = n.given[drop:]
}

// ended notes the end of a link.
func (d *doubts) ended(node string, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.of(node).lost = now
}

// take empties the list of a node whose link is there again.
func (d *doubts) take(node string, now time.Time) (again []givenFrame, wasLost bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.of(node)
	wasLost = !n.lost.IsZero()
	if wasLost {
		for _, g := range n.given {
			if g.held || n.lost.Sub(g.at) <= arrivesWithin && now.Sub(n.lost) < relinkWithin {
				again = append(again, g)
			}
		}
	}
	*n = doubt{}
	return again, wasLost
}

// expire empties the list of a node whose link did not come back in time, and
// returns the requests that were held, and the BYEs in doubt: the P-CSCF stores one that fails.
func (d *doubts) expire(node string, now time.Time) (held []givenFrame) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.of(node)
	if n.lost.IsZero() || now.Sub(n.lost) < relinkWithin {
		return nil
	}
	for _, g := range n.given {
		if g.held && isRequest(g.Raw) || n.lost.Sub(g.at) <= arrivesWithin && bytes.HasPrefix(g.Raw, []byte("BYE ")) {
			held = append(held, g)
		}
	}
	n.given, n.bytes = nil, 0
	return held
}

// overLink gives a message over a connection at another node to that node's
// front, nil if it is not linked, so that it is not lost with the link.
func (p *Process) overLink(f *front, node string, s *link.SIP) bool {
	now := time.Now()
	if f == nil {
		return p.links.cut(node) && p.doubts.hold(node, s, now) || p.frame(nil, s)
	}
	if !p.frame(f, s) {
		return false
	}
	p.doubts.given(node, s, now, p.links.mayIdle(node))
	return true
}

// again sends what the last link to a node's front may have lost, now that there is
// another one.
func (p *Process) again(node string) {
	again, wasLost := p.doubts.take(node, time.Now())
	if wasLost {
		p.reconnected(node)
	}
	for _, g := range again {
		e := p.engine(g.From)
		m, err := sipmsg.Parse(g.Raw)
		if e == nil || err != nil {
			continue
		}
		shard := p.router.Shard(eventrouter.Key(orderKey(m)))
		p.router.Post(shard, event{eng: e, fn: func() {
			if l := e.layers[shard]; l != nil && (!m.IsRequest() || l.Unanswered(m)) {
				l.Env().Send(transaction.Peer{Flow: g.Flow}, g.Raw)
			}
		}})
	}
}

// doubtful is called at the end of a link.
func (p *Process) doubtful(node string) {
	p.doubts.ended(node, time.Now())
	time.AfterFunc(relinkWithin, func() {
		for _, g := range p.doubts.expire(node, time.Now()) {
			e := p.engine(g.From)
			if e == nil {
				continue
			}
			for _, shard := range e.awaited.shards(g.Flow) {
				e.unreachable(shard, transaction.Peer{Flow: g.Flow})
			}
		}
	})
}
