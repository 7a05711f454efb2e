package cscftest

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// shards of an engine.
const shards = 2

// Engine serves a group: with a role, or, without one, played by the test.
// It is the role.Host of its role.
type Engine struct {
	c     *Cluster
	Group state.GroupID
	node  string
	cfg   transaction.Config
	user  transaction.User

	queues [shards]*queue

	dead atomic.Bool

	proposed atomic.Pointer[chan struct{}] // closed when the last proposal has ended

	mu       sync.Mutex
	received []*sipmsg.Message // without a role
}

// queue runs events of one shard in order.
type queue struct {
	e      *Engine
	mu     sync.Mutex
	wake   sync.Cond
	events []func()
	closed bool
	done   chan struct{}
	layer  *transaction.Layer
	shard  *sharedShard
}

// sharedShard is a shard of the engines that began together, whose hops are fused.
type sharedShard struct {
	running sync.Mutex
	outbox  transaction.Outbox
}

// NewEngine makes an engine for a group. Start gives it its role.
func (c *Cluster) NewEngine(g state.GroupID) *Engine {
	c.t.Helper()
	group, ok := c.State().Group(g)
	if !ok {
		c.t.Fatalf("there is no group %d", g)
	}
	home, _ := c.State().Worker(group.Home)
	return c.NewEngineAt(g, home.Node)
}

// NewEngineAt is NewEngine in the worker process of a node, or of anything that
// is called so.
func (c *Cluster) NewEngineAt(g state.GroupID, node string) *Engine {
	via := token.Token{Mode: token.Via, Group: g}
	icscf := func(g state.GroupID) bool {
		group, _ := c.State().Group(g)
		return group.Kind == state.ICSCF
	}
	if icscf(g) {
		via.Group = 0
	}
	e := &Engine{c: c, Group: g, node: node, cfg: transaction.Config{SentBy: c.sentBy(g), Secret: Secret, Token: c.Sealer.Seal(via), Alike: icscf}}
	for i := range e.queues {
		q := &queue{e: e, done: make(chan struct{})}
		q.wake.L = &q.mu
		e.queues[i] = q
	}
	return e
}

// Start lets the engine serve its group, in the place of any before it.
func (e *Engine) Start(user transaction.User) {
	e.user = user
	e.c.Begin(e)
}

// Play gives the engine its role, for Begin.
func (e *Engine) Play(user transaction.User) { e.user = user }

// Begin lets engines of one process serve their groups, all at once: with the
// calls that the ones before left in their records.
func (c *Cluster) Begin(engines ...*Engine) {
	processes := map[string]*[shards]sharedShard{}
	for _, e := range engines {
		if processes[e.node] == nil {
			processes[e.node] = new([shards]sharedShard)
		}
		for i, q := range e.queues {
			q.shard = &processes[e.node][i]
			q.shard.outbox.Fused = func(g state.GroupID) bool {
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.engines[g] != nil && c.engines[g].queues[i].shard == q.shard
			}
		}
		if e.user == nil {
			continue
		}
		group, _ := c.State().Group(e.Group)
		if group.Kind.Is(state.Balanced) {
			e.cfg.Recovery, e.cfg.Promiseless = -1, true
		}
		for _, q := range e.queues {
			e.cfg.Outbox = &q.shard.outbox
			if group.Kind.Is(state.Replicated) {
				q.layer = transaction.New(e.cfg, keeper{q}, e.user)
			} else {
				q.layer = transaction.New(e.cfg, q, e.user)
			}
		}
		e.inherit()
	}
	var old []*Engine
	c.mu.Lock()
	for _, e := range engines {
		if before := c.engines[e.Group]; before != nil {
			old = append(old, before)
		}
		c.engines[e.Group] = e
	}
	c.mu.Unlock()
	for _, e := range engines {
		for _, q := range e.queues {
			go q.run()
		}
	}
	for _, e := range old {
		e.close()
	}
	for _, e := range engines {
		c.served(e)
	}
}

// pending begins the keys of calls that ring.
const pending = "pending/"

// inherit puts what the store holds of calls that ring before everything else.
func (e *Engine) inherit() {
	records := map[string][]byte{}
	e.c.Store.Range(e.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, pending) && !r.Expired(time.Now()) {
			records[r.Key] = transaction.Rebase(r.Value, r.Expires)
		}
		return true
	})
	for key, record := range records {
		if strings.HasSuffix(key, transaction.UpdateSuffix) {
			continue
		}
		callID, err := transaction.RecordCallID(record)
		if err != nil {
			e.c.t.Error(err)
		}
		q := e.queues[shardOf(callID)]
		q.events = append(q.events, func() {
			if err := q.layer.Recover(record, records[key+transaction.UpdateSuffix]); err != nil {
				e.c.t.Error(err)
			}
		})
	}
}

// ForgetPending loses the records of the group's calls that ring.
func (e *Engine) ForgetPending() {
	e.c.Store.Range(e.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, pending) {
			e.c.Store.Delete(e.Group, r.Key, nil)
		}
		return true
	})
	e.c.Settle()
}

// Ringing returns the records of the group's calls that ring.
func (e *Engine) Ringing() (records []ha.Record) {
	e.c.Store.Range(e.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, pending) {
			records = append(records, r)
		}
		return true
	})
	return records
}

// Restore stores records again, as if their deletions had not been replicated.
func (e *Engine) Restore(records ...ha.Record) {
	for _, r := range records {
		e.c.Store.Put(e.Group, r.Key, r.Value, r.Expires, nil)
	}
	e.c.Settle()
}

// Die ends the engine as if its process were killed: nothing leaves it any
// more, what is sent to it is lost, and its group waits for another one.
func (e *Engine) Die() { e.dead.Store(true) }

// Inherits makes the engine one that follows others; before Start.
func (e *Engine) Inherits() { e.cfg.Inherits = true }

// Store is the cluster's, as long as the engine lives.
func (e *Engine) Store() ha.Store { return mortalStore{e.c.Store, e} }

type mortalStore struct {
	ha.Store
	e *Engine
}

// admit reports whether a write may proceed, and otherwise fails it as a worker process does.
func (s mortalStore) admit(durable func(error)) bool {
	dead := s.e.dead.Load()
	if dead && durable != nil {
		go durable(ha.ErrNotServing)
	}
	return !dead
}

func (s mortalStore) Put(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.Store.Put(group, key, value, expires, durable)
	}
}

func (s mortalStore) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.Store.Share(group, key, value, expires, durable)
	}
}

func (s mortalStore) Delete(group uint32, key string, durable func(error)) {
	if s.admit(durable) {
		s.Store.Delete(group, key, durable)
	}
}

// keeper is a queue of an engine that has records.
type keeper struct{ *queue }

func (k keeper) Keep(key string, record []byte, until time.Time, done func(error)) {
	var safe func(error)
	if done != nil {
		safe = func(err error) {
			if errors.Is(err, ha.ErrNotServing) {
				err = transaction.ErrDeposed
			}
			k.Post(func() { done(err) })
		}
	}
	k.e.Store().Put(k.e.Group, pending+key, record, until, safe)
}

func (k keeper) Drop(key string) { k.e.Store().Delete(k.e.Group, pending+key, nil) }

func (e *Engine) close() {
	e.Die()
	for _, q := range e.queues {
		q.mu.Lock()
		q.closed = true
		q.wake.Broadcast()
		q.mu.Unlock()
		<-q.done
	}
	if s, ok := e.user.(interface{ Stop() }); ok {
		s.Stop()
	}
}

func (q *queue) run() {
	defer close(q.done)
	for {
		q.mu.Lock()
		for len(q.events) == 0 && !q.closed {
			q.wake.Wait()
		}
		if len(q.events) == 0 {
			q.mu.Unlock()
			return
		}
		fn := q.events[0]
		q.events = q.events[1:]
		q.mu.Unlock()
		q.shard.run(fn)
	}
}

func (s *sharedShard) run(fn func()) {
	s.running.Lock()
	defer s.running.Unlock()
	fn()
}

// whileAlive is Post for messages and timers, which a dead engine loses. The completions of
// its writes still run, as in a worker process: the fused engines' messages wait for them.
func (q *queue) whileAlive(fn func()) {
	q.Post(func() {
		if !q.e.dead.Load() {
			fn()
		}
	})
}

// Post, Now, After and Send make a queue the Env of its layer.
func (q *queue) Post(fn func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		go q.shard.run(fn)
		return
	}
	q.events = append(q.events, fn)
	q.wake.Signal()
}

func (q *queue) Now() time.Time { return time.Now() }

func (q *queue) After(d time.Duration, fn func()) func() {
	off := false
	run := func() {
		if !off {
			fn()
		}
	}
	t := time.AfterFunc(d, func() { q.whileAlive(run) })
	return func() { off = true; t.Stop() }
}

func (q *queue) Send(to transaction.Peer, raw []byte) { q.e.send(to, raw) }

// send carries a message to a phone or to another engine.
func (e *Engine) send(to transaction.Peer, raw []byte) {
	if e.dead.Load() {
		return
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		e.c.t.Errorf("group %d sends a malformed message: %v\n%s", e.Group, err, raw)
		return
	}
	e.c.sending(m)
	if e.dead.Load() {
		return
	}
	e.c.mu.Lock()
	drop := e.c.drop
	target, phone := e.c.engines[to.Group], e.c.phones[to.Flow.Remote]
	e.c.mu.Unlock()
	switch {
	case drop != nil && drop(to, m):
	case to.Group != 0 && target != nil && target.node == e.node:
		target.Deliver(transaction.Peer{Group: e.Group, InProcess: true}, m)
	case to.Group != 0 && target != nil:
		e.c.carry(m, func(m *sipmsg.Message) { target.Deliver(transaction.Peer{Group: e.Group}, m) })
	case to.Group == 0 && phone != nil:
		if !m.IsRequest() {
			e.c.answered(to.Flow, m)
		}
		e.c.carry(m, phone.take)
	}
}

// Deliver hands a message to the engine as if it came from a peer. Without a
// role it waits for Next.
func (e *Engine) Deliver(from transaction.Peer, m *sipmsg.Message) {
	if e.user == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.received = append(e.received, m)
		return
	}
	q := e.queues[shard(m)]
	q.whileAlive(func() { q.layer.Receive(m, from) })
}

func shard(m *sipmsg.Message) int {
	key := m.CallID()
	if _, method := m.CSeq(); method == "REGISTER" {
		to, _ := m.To()
		key = to.URI
	}
	return shardOf(key)
}

func shardOf(key string) int {
	sum := 0
	for i := range len(key) {
		sum += int(key[i])
	}
	return sum % shards
}

// Next takes the oldest message that an engine without a role received.
func (e *Engine) Next() *sipmsg.Message {
	e.c.t.Helper()
	e.c.Settle()
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.received) == 0 {
		e.c.t.Fatalf("group %d received nothing", e.Group)
	}
	m := e.received[0]
	e.received = e.received[1:]
	return m
}

// Pending is the number of messages that wait for Next.
func (e *Engine) Pending() int {
	e.c.Settle()
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.received)
}

// Send sends a message of an engine without a role to another group.
func (e *Engine) Send(to *Engine, m *sipmsg.Message) {
	e.c.t.Helper()
	e.send(transaction.Peer{Group: to.Group}, m.Bytes())
	e.c.Settle()
}

// Unreachable tells the engine's layers that a peer is gone.
func (e *Engine) Unreachable(peer transaction.Peer) {
	e.Lost(peer)
	e.c.Settle()
}

// Lost is Unreachable without waiting for what follows.
func (e *Engine) Lost(peer transaction.Peer) {
	for _, q := range e.queues {
		q.whileAlive(func() { q.layer.Unreachable(peer) })
	}
}

// Moved tells the engine's layers that groups have another server.
func (e *Engine) Moved(groups ...state.GroupID) {
	for _, q := range e.queues {
		q.whileAlive(func() {
			for _, g := range groups {
				q.layer.Moved(g)
			}
		})
	}
}

// Idle reports whether the engine has no transaction left.
func (e *Engine) Idle() bool {
	e.c.Settle()
	for _, q := range e.queues {
		servers, clients := q.layer.Len()
		if servers+clients != 0 {
			return false
		}
	}
	return true
}
