package chord

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"
)

// TickInterval is how often Tick is to be called.
const TickInterval = 250 * time.Millisecond

// Periods and timeouts, in ticks.
const (
	// RoundTicks is the period of stabilization and of fixing a finger, unless the peer is
	// Resting. A change of the ring does not wait for it.
	RoundTicks = 8
	// RepublishTicks is the period at which an owner compares its arc with its successors.
	RepublishTicks = 15 * RoundTicks
	// timeoutTicks ends a lookup or a Put. A query or a comparison has RepublishTicks.
	timeoutTicks = 2 * RoundTicks
	// retransmitTicks is the period at which records are sent again.
	retransmitTicks = RoundTicks / 2
)

// Errors of lookups and of Get and Put.
var (
	ErrTimeout  = errors.New("the ring did not answer in time")
	ErrNotOwner = errors.New("this peer does not serve the key now")
	ErrLeft     = errors.New("this peer has left the ring")
	ErrTooLarge = errors.New("the record is too large")
	ErrNoSuper  = errors.New("no super node answers")
)

// Config is the same at every peer of a ring, but for Self.
type Config struct {
	Self         Peer
	VirtualNodes int // 1 to 256; 0: 64
	Successors   int // r, the distinct peers in a successor list; 0: 8
	// ListsAnswer lets a lookup go to any entry of a successor list as its owner, which
	// saves hops. Without it only the predecessor of a key names the owner.
	ListsAnswer bool
	// FirstSeq numbers the first request. After a restart it must be another one, so that
	// a late answer is not taken for that of a new request.
	FirstSeq uint64
	// IsUser reports whether a record, unless deleted or expired, makes its key count as a
	// user; nil: every record does.
	IsUser func(key, name string) bool
	// Expendable reports whether a deleted record had better return than keep its key from being
	// written; nil: none had.
	Expendable func(name string) bool
	// TimeOfDay gives the versions of records; nil: the time that the methods are given, by
	// which records expire.
	TimeOfDay func() time.Time
	// PromoteAbove is how many users the peer may own before it has an ordinary node
	// promoted; 0: any number.
	PromoteAbove int
}

// Output is what a Node asks of its shell. A Durable message, and the Result of a Put,
// may leave only when the Changes so far are on disk.
type Output struct {
	Messages []Message
	Changes  []Change
	Results  []Result
	Faults   []Fault
	Copies   []string // the keys whose records have changed at this keeper
	// Promote, unless zero, is why the shell is to call Node.Promote.
	Promote Overload
}

// Fault is a message that was refused, for the log.
type Fault struct {
	Peer  Peer
	Cause string
}

func (n *Node) fault(p Peer, cause string) { n.out.Faults = append(n.out.Faults, Fault{p, cause}) }

// Result ends a Lookup or a Put.
type Result struct {
	Seq   uint64
	Err   error
	Owner VNode   // of a lookup
	Path  []VNode // its hops; empty if this peer is the owner

	digest uint64 // of the owner's records, if the lookup had one
}

// Node is one peer. It is not safe for concurrent use.
type Node struct {
	cfg          Config
	vnodes       []*vnode // by ID
	byIndex      []*vnode
	bootstrap    Peer
	leaving      bool
	leavingSince int
	handedOver   bool // it serves no more, and waits for its last writes
	left         bool

	now   time.Time
	ticks int
	seq   uint64
	local []Message // between this peer's own virtual nodes
	out   Output

	requests  map[uint64]*request
	writes    map[uint64]*write
	absent    []*absence
	store     store
	strays    []ID // keys to hand over
	handOvers int  // pending

	returning map[Peer]int // peers that are up again and whose records are awaited, with absence.since
	changed   int          // the tick at which a successor list last changed
	unsettled int          // the tick until which a peer that is up again may bring later versions

	woken   int // the tick of the last change of the ring
	resting bool

	streams map[Peer]*stream
	fetch   fetchState
	copied  int // bytes of small records that have come in batches

	contacted   map[Peer]int // members, with the tick of the last message to each
	unreachable map[Peer]int // other peers that are down, with the rounds since
	pinged      []Peer       // in this tick

	keeperName string // of this peer's Keeper
	copies     copies
	circle     circle

	ordinary    bool
	attachment  *attachment // nil at a super node
	attached    map[Peer]*attached
	coordinator coordinator
}

// New returns a peer that is in no ring yet.
func New(cfg Config) *Node {
	cfg.VirtualNodes, cfg.Successors = cmp.Or(cfg.VirtualNodes, 64), cmp.Or(cfg.Successors, 8)
	n := &Node{
		cfg: cfg, keeperName: Keeper(cfg.Self, 0).Name, seq: cfg.FirstSeq, requests: map[uint64]*request{}, writes: map[uint64]*write{},
		contacted: map[Peer]int{}, unreachable: map[Peer]int{}, attached: map[Peer]*attached{},
		returning: map[Peer]int{}, streams: map[Peer]*stream{}, fetch: fetchState{wanted: map[ID][]*want{}},
	}
	for i := range cfg.VirtualNodes {
		n.byIndex = append(n.byIndex, &vnode{VNode: NewVNode(cfg.Self, uint8(i)), nextFinger: bits - 1})
	}
	n.vnodes = slices.SortedFunc(slices.Values(n.byIndex), func(a, b *vnode) int { return a.ID.Compare(b.ID) })
	for i, v := range n.vnodes {
		v.sibling = n.vnodes[(i+1)%len(n.vnodes)]
	}
	return n
}

// Found makes the peer a ring of its own, which merges with the ring of any of former
// when that peer is up.
func (n *Node) Found(former ...Peer) {
	for _, v := range n.vnodes {
		v.member, v.serves = true, true
		v.sibling.predecessor, v.sibling.served = v.VNode, v.ID
		n.setSuccessors(v, []VNode{v.sibling.VNode})
	}
	for _, p := range former {
		n.Expect(p)
	}
}

// Join has the virtual nodes that are not members yet join the ring of a peer. They keep
// trying, and Join may be called again with another peer.
func (n *Node) Join(bootstrap Peer) {
	n.bootstrap = bootstrap
	n.markUp(bootstrap)
	n.join()
}

// Step takes a message of another peer.
func (n *Node) Step(now time.Time, m Message) {
	n.now = now
	switch {
	case n.left || m.From == n.cfg.Self:
		return
	case !m.Src.IsZero() && (m.Src.Peer != m.From || int(m.Src.Index) >= n.cfg.VirtualNodes):
		n.fault(m.From, "ignored a peer that claims a ring position that is not its own")
		return
	case !m.valid():
		n.fault(m.From, "refused a malformed record from a peer")
		return
	}
	if m.Ordinary {
		n.noteOrdinary(m.From)
	}
	if m.Type != MsgLeave {
		n.markUp(m.From)
	}
	n.step(m)
}

func (n *Node) step(m Message) {
	if n.ordinary && (m.Type == MsgStore || m.Type == MsgSync || m.Type == MsgBatch) {
		m.Type = MsgProbe // the answer tells the sender that this peer keeps no records
	}
	switch m.Type {
	case MsgFound:
		n.found(m)
	case MsgStore:
		n.receiveStore(m)
	case MsgStored:
		n.receiveStored(m)
	case MsgSync:
		n.receiveSync(m)
	case MsgBatch:
		n.receiveBatch(m)
	case MsgFetch:
		n.receiveFetch(m)
	case MsgFetched:
		n.receiveFetched(m)
	case MsgCopy:
		n.receiveCopy(m)
	case MsgAskTotal:
		n.answerTotal(m)
	case MsgTotal:
		n.receiveTotal(m)
	case MsgNotMember:
		n.remove(func(x VNode) bool { return x == m.Src })
	case MsgProbe:
		if !m.Ordinary { // it has taken this peer out of its lists
			n.wake()
		}
		n.send(Message{Type: MsgAlive, To: m.From})
	case MsgLeave:
		n.Forget(m.From)
	case MsgAttach:
		n.receiveAttach(m)
	case MsgAttached:
		n.receiveAttached(m)
	case MsgDetach:
		delete(n.attached, m.From)
	case MsgPromote:
		n.receivePromote(m)
	case MsgLookup, MsgHandOver, MsgMerge, MsgLoad:
		if m.Dst.IsZero() || n.member(m) != nil {
			n.route(m)
		}
	case MsgQuery, MsgNotify, MsgStabilize, MsgPing:
		if v := n.member(m); v != nil && !m.Src.IsZero() {
			n.receiveRing(v, m)
		}
	case MsgState, MsgBusy:
		if v := n.own(m.Dst); v != nil && v.query.seq == m.Seq && v.query.to == m.Src && v.pending() {
			n.receiveState(v, m)
		}
	case MsgSynced:
		if v := n.own(m.Dst); v != nil {
			n.receiveSynced(v, m)
		}
	}
}

// own returns the state of one of this peer's virtual nodes, or nil.
func (n *Node) own(x VNode) *vnode {
	if x.Peer != n.cfg.Self || int(x.Index) >= len(n.byIndex) {
		return nil
	}
	return n.byIndex[x.Index]
}

// member returns the Dst of a message if that is in the ring, and else tells the sender.
func (n *Node) member(m Message) *vnode {
	if v := n.own(m.Dst); v != nil && v.member {
		return v
	}
	if m.Dst.Peer == n.cfg.Self && m.Type != MsgStabilize { // which also goes to a node that is joining
		n.send(Message{Type: MsgNotMember, To: m.From, Src: m.Dst})
	}
	return nil
}

func (n *Node) send(m Message) {
	m.From, m.To, m.Ordinary = n.cfg.Self, cmp.Or(m.To, m.Dst.Peer), n.ordinary
	if m.To == n.cfg.Self {
		n.local = append(n.local, m)
	} else {
		n.noteContact(m)
		n.out.Messages = append(n.out.Messages, m)
	}
}

func (n *Node) nextSeq() uint64 {
	n.seq++
	return n.seq
}

// Tick drives retransmissions, timeouts and the periodic repairs.
func (n *Node) Tick(now time.Time) {
	if n.now = now; n.left {
		return
	}
	n.ticks, n.pinged = n.ticks+1, nil
	if n.finishLeaving(); n.left {
		return
	}
	n.retransmit()
	if n.ticks%RoundTicks == 0 {
		n.probeUnreachable()
	}
	if n.ticks%RepublishTicks == 0 {
		n.sweep()
	}
	n.tickCopies()
	if n.tickAttachment(); n.ordinary {
		return
	}
	n.tickRest()
	n.tickAttached()
	n.checkReturning()
	n.round()
	for _, v := range n.vnodes {
		n.watchQuery(v)
		n.syncIfDue(v)
	}
	n.join()
	if n.ticks-n.changed == RoundTicks {
		n.releaseDisplaced()
	}
	n.handOverStrays()
	n.tickStreams()
	n.tickFetch()
}

// round takes the virtual nodes in turns, since all at once would fill a slow link.
func (n *Node) round() {
	for i := n.ticks % RoundTicks; i < len(n.byIndex) && n.inRound(); i += RoundTicks {
		v := n.byIndex[i]
		n.stabilize(v)
		n.fixFinger(v)
		periodic := n.resting || (n.ticks-i)%RepublishTicks == 0 || n.ticks-v.sync.since >= restTicks
		v.sync.due = v.sync.due || periodic || n.leaving && v.sync.unconfirmed
	}
	if n.ticks%RoundTicks == 0 {
		n.probe()
	}
}

// retransmit sends again what has no answer yet, by the way that there is now.
func (n *Node) retransmit() {
	for _, seq := range slices.Sorted(maps.Keys(n.requests)) {
		n.sendRequest(seq)
	}
	for _, seq := range slices.Sorted(maps.Keys(n.writes)) {
		n.advanceWrite(seq)
	}
}

// Flush completes the work on the input so far, and returns the output since the last Flush.
func (n *Node) Flush() Output {
	for i := 0; i < len(n.local); i++ {
		n.step(n.local[i])
	}
	n.sendChanges()
	out := n.out
	n.local, n.out = nil, Output{}
	return out
}
