package chord

import (
	"maps"
	"slices"
)

const (
	// MaxAttached is how many ordinary nodes a super node keeps track of.
	MaxAttached = 1024
	// An attachment ends when it is not renewed within attachTicks of when that is due.
	attachTicks = 5 * RoundTicks
	// An ordinary node may be promoted when it has been attached for stableTicks, and has
	// not lost its attachment for flapTicks.
	stableTicks = RepublishTicks
	flapTicks   = 10 * RepublishTicks
	// loadTicks is the period of MsgLoad. A peer at rest names its candidate once in restTicks.
	loadTicks = 2 * RoundTicks
	// holdOffTicks is the least time from the end of a promotion to the next.
	holdOffTicks = RepublishTicks
)

// coordinatorKey is the key whose owner decides on promotions, so that there is one at a time.
var coordinatorKey = Hash("promotion")

// Overload is a super node that owns more users than its Config.PromoteAbove. Its CBOR
// keys are on the wire.
type Overload struct {
	Peer  Peer `cbor:"1,keyasint"`
	Users int  `cbor:"2,keyasint"`
	Limit int  `cbor:"3,keyasint"`
}

// attached is an ordinary node as its super node sees it.
type attached struct {
	epoch    uint64
	heard    int // the tick of its last MsgAttach
	eligible int // the tick from which it may be promoted
	lost     bool
	joining  bool // it is being promoted
	lasting  bool
	up, down []Peer // as it was last told
}

// coordinator is the state of the owner of coordinatorKey, in ticks.
type coordinator struct {
	holdOff  int // begins anew while another peer owns the key, whose promotions are not known here
	overload Overload
	reported int
}

// Attached returns the ordinary nodes that are attached to this peer, sorted.
func (n *Node) Attached() (peers []Peer) {
	for p, a := range n.attached {
		if !a.lost && !a.joining {
			peers = append(peers, p)
		}
	}
	slices.Sort(peers)
	return peers
}

func (n *Node) receiveAttach(m Message) {
	a := n.attached[m.From]
	if v, _ := n.around(ID{}); v == nil || n.attachment != nil || n.handedOver || a == nil && len(n.attached) >= MaxAttached {
		n.send(Message{Type: MsgAttached, To: m.From})
		return
	}
	switch {
	case a == nil:
		a = &attached{eligible: n.ticks + stableTicks}
		n.attached[m.From] = a
	case a.lost || a.epoch != m.Seq:
		a.eligible = n.ticks + flapTicks
	}
	a.epoch, a.heard, a.lost, a.joining = m.Seq, n.ticks, false, !m.Ordinary
	a.lasting = m.Lasting
	n.sendAttached(m.From, append(n.Peers(), n.cfg.Self), n.DownPeers())
}

func (n *Node) sendAttached(to Peer, up, down []Peer) {
	a := n.attached[to]
	a.up, a.down = up, down
	n.send(Message{Type: MsgAttached, To: to, Peers: up, Down: down, Lasting: a.lasting})
}

// tellAttached sends a change of the super nodes to the ordinary nodes that do not ask in each round.
func (n *Node) tellAttached() {
	up, down := append(n.Peers(), n.cfg.Self), n.DownPeers()
	for _, p := range n.Attached() {
		if a := n.attached[p]; a.lasting && (!slices.Equal(a.up, up) || !slices.Equal(a.down, down)) {
			n.sendAttached(p, up, down)
		}
	}
}

func (n *Node) tickAttached() {
	if _, v := n.around(coordinatorKey); v == nil || !v.owns(coordinatorKey) {
		n.coordinator.holdOff = n.ticks
	}
	if n.ticks%RoundTicks == 0 && len(n.attached) > 0 && !n.handedOver {
		n.tellAttached()
	}
	if n.ticks%loadTicks != 0 || n.attachment != nil {
		return
	}
	maps.DeleteFunc(n.attached, func(_ Peer, a *attached) bool {
		a.lost = a.lost || n.ticks-a.heard > attachTicks+renewal(a.lasting)
		return n.ticks-a.heard > flapTicks
	})
	n.reportLoad()
}

// candidate returns the ordinary node that has been fit for promotion the longest, or "".
func (n *Node) candidate() (best Peer) {
	for _, p := range n.Attached() {
		if a := n.attached[p]; a.eligible <= n.ticks && (best == "" || a.eligible < n.attached[best].eligible) {
			best = p
		}
	}
	return best
}

// reportLoad tells the coordinator what there is to tell.
func (n *Node) reportLoad() {
	m := Message{Type: MsgLoad, Key: coordinatorKey, Origin: n.cfg.Self, Candidate: n.candidate() != ""}
	for _, a := range n.attached {
		m.Joining = m.Joining || a.joining && !a.lost
	}
	if limit := n.cfg.PromoteAbove; limit > 0 && !n.leaving && n.Joined() {
		if users, _ := n.Users(n.now); users > limit {
			m.Overload = Overload{n.cfg.Self, users, limit}
		}
	}
	if m.Candidate && (!n.resting || n.ticks%restTicks == 0) || m.Joining || m.Overload.Peer != "" {
		n.route(m)
	}
}

// coordinate takes a MsgLoad at the coordinator.
func (n *Node) coordinate(m Message) {
	c := &n.coordinator
	if m.Joining {
		c.holdOff = n.ticks
	}
	if m.Overload.Peer != "" {
		c.overload, c.reported = m.Overload, n.ticks
	}
	if m.Candidate && c.overload.Peer != "" && n.ticks-c.reported <= loadTicks && n.ticks-c.holdOff >= holdOffTicks+loadTicks {
		c.holdOff = n.ticks
		n.send(Message{Type: MsgPromote, To: m.Origin, Overload: c.overload})
	}
}

func (n *Node) receivePromote(m Message) {
	if n.ordinary && m.From == n.attachment.super {
		n.out.Promote = m.Overload
	} else if p := n.candidate(); p != "" {
		n.attached[p].eligible = n.ticks + flapTicks // if it fails, another is next
		n.send(Message{Type: MsgPromote, To: p, Overload: m.Overload})
	}
}
