package workerproc

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// maxPerShard bounds the server transactions of one engine in one shard; one
// more is answered 503 by the transaction layer.
const maxPerShard = 256

// engine serves one group. Its layers, one a shard, are touched only by the
// shard's runner.
type engine struct {
	setsLost atomic.Bool // a full link has dropped a security association

	unacknowledged unacknowledged

	p        *Process
	group    state.Group // as it was at the start
	began    time.Time
	workerID string
	entry    byte   // see state.Kind.Entry
	port     uint16 // at which its process takes messages for it by itself
	role     role.Role
	queries  role.Handlers
	user     transaction.User // the role; nil if it takes no SIP messages
	found    rpc.Held         // what the group had at the start
	layerCfg transaction.Config
	layers   []*transaction.Layer // by shard; nil until first used
	pending  []int                // requests in flight by shard, as counted in inFlight
	messages atomic.Uint64        // SIP messages received
	failed   atomic.Uint64        // requests answered 408 or 5xx
	inFlight atomic.Int64
	stopped  atomic.Bool

	epoch    atomic.Uint64 // of the group; grows when the same server goes on
	yielding atomic.Bool   // the group is being given up
	held     held

	awaited awaited

	inherited [][]heritage // INVITEs in progress by shard, whose it is once the engine is published; nil: none
	heirs     []int        // shards that had some

	flowMu  sync.Mutex
	flows   flows       // bound at fronts, for a front that comes back
	loading atomic.Bool // the role reads its records
}

// holding returns how many users and calls the group has.
func (e *engine) holding() rpc.Held {
	s := e.role.Stats()
	return rpc.Held{Users: s.Users, Calls: s.Calls}
}

// event is what the router orders: a message or a callback of an engine.
type event struct {
	eng  *engine
	msg  *sipmsg.Message
	from transaction.Peer
	raw  []byte        // of msg; nil after a hop of this process
	came time.Duration // when msg did, on the clock of leases: it goes on while the process stands still
	at   time.Time     // the same for people, of what comes from the wire
	fn   func()        // of the process itself if there is no engine
	now  bool          // not to be held back
}

// size is about how many bytes a message holds.
func (e *event) size() int { return cmp.Or(len(e.raw), e.msg.Room()) }

// handle runs one event in its shard.
func handle(shard int, e event) {
	switch {
	case e.eng == nil:
		e.fn()
		return
	case e.eng.held.take(shard, e):
		return
	}
	p := e.eng.p
	p.steps.Check()
	if p.waiting.Load() > 0 && !e.now {
		p.catchUp(shard, e.eng.group.ID)
	}
	if e.fn != nil {
		e.fn()
		e.eng.count(shard)
	} else if p.waits(shard, e.eng, e.from) || !p.hear(shard, e) {
		late := e // only this one is to cost memory
		p.putOff(shard, e.eng, e.from, func() bool { return p.hear(shard, late) })
	}
}

// broke takes note of a defect that a message, or a timer, met. The process goes
// on without it: whoever took over from it would be given the same message.
func (p *Process) broke(_ int, what any, stack []byte) {
	p.count(rpc.Defect)
	p.log.Error("internal error: dropped one message", "what", fmt.Sprint(what), "stack", string(stack))
}

// count brings the number of requests in flight up to date.
func (e *engine) count(shard int) {
	if l := e.layers[shard]; l != nil {
		n := l.Pending()
		e.inFlight.Add(int64(n - e.pending[shard]))
		e.pending[shard] = n
	}
}

func (e *engine) layer(shard int) *transaction.Layer {
	l := e.layers[shard]
	if l == nil {
		var env transaction.Env = &shardEnv{e, shard}
		if e.group.Kind.Is(state.Replicated) {
			env = keepingEnv{&shardEnv{e, shard}}
		}
		cfg := e.layerCfg
		cfg.Outbox = e.p.outbox(shard)
		l = transaction.New(cfg, env, e.user)
		e.layers[shard] = l
		e.recoverIn(shard, l)
	}
	l.SetT1(e.p.now().SIP.T1)
	return l
}

// shardEnv gives the layers of one shard their effects.
type shardEnv struct {
	e     *engine
	shard int
}

func (v *shardEnv) Now() time.Time { return time.Now() }

// Send sends a message out, after those that wait until the engine speaks.
func (v *shardEnv) Send(to transaction.Peer, raw []byte) {
	if p := v.e.p; p.waits(v.shard, v.e, to) || !v.say(to, raw) {
		late := to // only this one is to cost memory
		p.putOff(v.shard, v.e, to, func() bool { return v.say(late, raw) })
	}
}

// Pass implements transaction.Passer. No hop changes the orderKey, so the message stays in its shard.
func (v *shardEnv) Pass(to transaction.Peer, m *sipmsg.Message) {
	e, p := v.e, v.e.p
	next := p.engine(to.Group)
	if next == nil || next.user == nil || p.waits(v.shard, e, to) || e.stopped.Load() || !e.speaks() {
		v.Send(to, m.Bytes())
		return
	}
	p.trace.AddParsed(&trace.Message{At: time.Now(), From: e.workerID, To: next.workerID}, m)
	p.router.Post(v.shard, event{eng: next, msg: m, from: transaction.Peer{Group: e.group.ID, InProcess: true}, came: p.clock()})
}

// carry sends a message of an engine that speaks. A request over a connection is
// not repeated, so one that cannot even leave fails at once. A response whose connection
// has moved away may have another way.
func (v *shardEnv) carry(to transaction.Peer, raw []byte) {
	connected := to.Group == 0 && to.Flow.Transport.Reliable()
	if connected {
		v.e.awaited.note(to.Flow, v.shard, time.Now())
	}
	sent := v.e.p.send(v.e, v.shard, to, raw)
	if connected && (!sent && isRequest(raw) || to.Flow.Conn != 0 && v.e.p.owner(to.Flow) == "") {
		v.e.unreachable(v.shard, to)
	}
}

func (v *shardEnv) After(d time.Duration, fn func()) (stop func()) {
	return v.e.p.timers.AfterIn(v, d, fn)
}

func (v *shardEnv) Post(fn func()) { v.e.p.router.Post(v.shard, event{eng: v.e, fn: fn}) }

// send carries a message of engine e, which speaks, out: to the wire through the front that
// owns the flow, to an engine of this process, or over a link to another one.
// It is false if the message did not leave.
func (p *Process) send(e *engine, shard int, to transaction.Peer, raw []byte) bool {
	frame := &link.SIP{To: to.Group, From: e.group.ID, Epoch: e.epoch.Load(), Entry: e.entry, Raw: raw}
	if to.Group == 0 {
		frame.Flow = to.Flow
		if p.direct.answer(e, frame) {
			return true
		}
		to.Flow = p.direct.entry(e, to.Flow)
		frame.Flow = to.Flow
		node := p.owner(to.Flow)
		if node == p.cfg.Node.Name && to.Flow.Transport == sipmsg.UDP && !to.Flow.MixesTransports() {
			return p.fast.send(shard, frame)
		}
		if node == "" && to.Flow.Conn != 0 {
			e.tellWaiting(to.Flow)
		}
		if node == "" && !isRequest(raw) { // whoever has the address now can open a connection (RFC 3261 §18.2.2)
			node = p.holder(to.Flow.Local.Addr())
			// The state may be older than the connection: then the flow's front is the new holder.
			if f := p.links.front(to.Flow.Node); f != nil {
				p.frame(f, frame)
			}
		}
		if (to.Flow.Transport.Reliable() || to.Flow.Protected()) && node != "" && node != p.cfg.Node.Name {
			return p.overLink(p.links.front(node), node, frame)
		}
		return p.frame(p.links.front(node), frame)
	}
	from := transaction.Peer{Group: e.group.ID, InProcess: true}
	if target := p.engine(to.Group); target != nil {
		p.sent(time.Now(), frame)
		p.deliver(target, raw, from, true)
		return true
	}
	f := p.links.toward(to.Group)
	f.use()
	return p.direct.send(e, to.Flow, frame) || p.frame(f, frame)
}

// frame gives a frame to a front; nil: none is reachable.
func (p *Process) frame(f *front, s *link.SIP) bool {
	at := time.Now()
	f.use()
	switch {
	case f == nil:
		p.count("front_unreachable")
	case p.give(f.Conn, s) != nil:
		p.count("link_full")
	default:
		p.sent(at, s)
		return true
	}
	return false
}

// give gives a frame to a link. Where other events wait for their turn, more frames are
// about to follow, and its writer takes them together.
func (p *Process) give(c *link.Conn, s *link.SIP) error {
	if p.router.Backlog() {
		return c.SendSIP(s)
	}
	defer c.Flush()
	return c.QueueSIP(s)
}

// deliver parses a message and puts it into its shard. Messages from a link
// are offered and may be shed; those from a hop of this process, which the
// shard has already admitted, are not.
func (p *Process) deliver(e *engine, raw []byte, from transaction.Peer, internal bool) {
	if e.user == nil {
		p.count("not_ours")
		return
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		p.count("malformed")
		p.log.Debug("drop a malformed message", "group", e.group.ID, "err", err)
		return
	}
	key := eventrouter.Key(orderKey(m))
	ev := event{eng: e, msg: m, from: from, raw: raw, came: p.clock()}
	if internal {
		p.router.Post(p.router.Shard(key), ev)
		return
	}
	p.offer(key, ev)
}

// orderKey is the activity of a message: its Call-ID; for REGISTER and its
// answers the AOR.
func orderKey(m *sipmsg.Message) string {
	if _, method := m.CSeq(); method == "REGISTER" {
		if to, err := m.To(); err == nil {
			if u, err := sipmsg.ParseURI(to.URI); err == nil {
				return u.AOR()
			}
		}
	}
	return m.CallID()
}

// bound reports whether a flow is that of a registered phone.
func (e *engine) bound(flow sipmsg.Flow) bool {
	e.flowMu.Lock()
	defer e.flowMu.Unlock()
	_, ok := e.flows.get(flow)
	return ok
}

func (e *engine) stop(log *slog.Logger) {
	if e.stopped.Swap(true) {
		return
	}
	e.role.Stop()
	log.Info("group released", "group", e.group.ID, "worker", e.workerID)
}
