// Package sim runs the peers of a Chord ring in one goroutine, in virtual time, and
// checks the ring's invariants.
//
// A link keeps the order of its messages, and the seed decides which link delivers next.
// A message to a peer that is dead or cut off is lost, and the sender is told that the
// peer is down; a peer at rest is told within a round. Equal seeds and calls give equal
// runs. There is no disk, and no delay but by the order of delivery.
package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// Peer is a peer of a Network. After a call of one of its Node's methods, call
// Network.Flush.
type Peer struct {
	*chord.Node
	Name    chord.Peer
	Skew    time.Duration // of its clock
	Side    int           // peers of different sides cannot reach each other
	Results map[uint64]chord.Result
	Faults  []chord.Fault
	// Tamper, if not nil, changes each message that the peer sends.
	Tamper func(*chord.Message)

	dead   bool
	vnodes []*vnode // by ID
}

// link is the messages under way from one peer to another.
type link struct {
	ends  [2]chord.Peer
	queue []chord.Message
}

// Network is the peers and the messages between them.
type Network struct {
	Rand *rand.Rand

	cfg      chord.Config
	now      time.Time
	live     []*Peer
	ordinary []*Peer
	byName   map[chord.Peer]*Peer
	links    map[[2]chord.Peer]*link
	busy     []*link // those with messages
	circle   circle

	watch      func(error)
	principals int // that I2 demands
}

// New returns an empty network whose peers have a configuration, in which VirtualNodes
// and Successors must be set.
func New(cfg chord.Config, seed uint64) *Network {
	return &Network{
		Rand: rand.New(rand.NewPCG(seed, 0)), cfg: cfg, now: time.Unix(1e9, 0),
		byName: map[chord.Peer]*Peer{}, links: map[[2]chord.Peer]*link{}, circle: circle{byID: map[chord.ID]*vnode{}},
	}
}

// Now returns the time on a peer's clock.
func (w *Network) Now(p *Peer) time.Time { return w.now.Add(p.Skew) }

// Live returns the super nodes that run. The slice is not to be modified.
func (w *Network) Live() []*Peer { return w.live }

// Peer returns the last peer that had a name.
func (w *Network) Peer(name chord.Peer) *Peer { return w.byName[name] }

// Any returns a random super node that runs.
func (w *Network) Any() *Peer { return w.live[w.Rand.IntN(len(w.live))] }

// Add starts a peer with a new address, which joins by way of bootstrap, or without one
// founds a ring.
func (w *Network) Add(bootstrap *Peer) *Peer { return w.Start(w.newName(), bootstrap) }

func (w *Network) newName() chord.Peer {
	for {
		r := w.Rand.Uint32()
		if name := chord.Peer(fmt.Sprintf("10.%d.%d.%d:7500", byte(r), byte(r>>8), byte(r>>16))); w.byName[name] == nil {
			return name
		}
	}
}

func (w *Network) newPeer(name chord.Peer) *Peer {
	cfg := w.cfg
	cfg.Self, cfg.FirstSeq = name, w.Rand.Uint64()>>1
	w.byName[name] = &Peer{Node: chord.New(cfg), Name: name, Results: map[uint64]chord.Result{}}
	return w.byName[name]
}

// place puts a super node on the circle.
func (w *Network) place(p *Peer) {
	for _, v := range p.VNodes() {
		p.vnodes = append(p.vnodes, w.circle.add(v.VNode))
	}
	w.live = append(w.live, p)
}

// Start is Add with the address of a dead peer or a new one.
func (w *Network) Start(name chord.Peer, bootstrap *Peer) *Peer {
	p := w.newPeer(name)
	w.place(p)
	if bootstrap == nil {
		p.Found()
	} else {
		p.Side = bootstrap.Side
		p.Join(bootstrap.Name)
	}
	w.Flush(p)
	return p
}

// Kill stops peers at once, and loses the messages that they have sent.
func (w *Network) Kill(peers ...*Peer) {
	for _, p := range peers {
		w.stop(p)
	}
	w.busy = slices.DeleteFunc(w.busy, func(l *link) bool {
		lost := slices.Contains(peers, w.byName[l.ends[0]])
		if lost {
			delete(w.links, l.ends)
		}
		return lost
	})
	w.changed()
}

func (w *Network) stop(p *Peer) {
	p.dead = true
	w.live, w.ordinary = without(w.live, p), without(w.ordinary, p)
	for _, v := range p.vnodes {
		v.member = false
	}
}

func without(peers []*Peer, p *Peer) []*Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(q *Peer) bool { return q == p })
}

func (w *Network) changed() {
	if w.watch != nil {
		w.watch(w.circle.check(w.principals, nil))
	}
}

// Flush carries out a peer's output.
func (w *Network) Flush(p *Peer) {
	out := p.Flush()
	for _, m := range out.Messages {
		if p.Tamper != nil {
			tampered := m // m itself stays on the stack
			p.Tamper(&tampered)
			m = tampered
		}
		ends := [2]chord.Peer{m.From, m.To}
		if w.links[ends] == nil {
			w.links[ends] = &link{ends: ends}
			w.busy = append(w.busy, w.links[ends])
		}
		w.links[ends].queue = append(w.links[ends].queue, m)
	}
	p.Faults = append(p.Faults, out.Faults...)
	for _, r := range out.Results {
		p.Results[r.Seq] = r
	}
	if p.Left() {
		w.stop(p)
	}
	if w.watch != nil && p.vnodes != nil && w.circle.observe(p) {
		w.changed()
	}
	if out.Promote.Peer != "" {
		w.Promote(p)
	}
}

// Step delivers one message, and reports whether there was one.
func (w *Network) Step() bool {
	if len(w.busy) == 0 {
		return false
	}
	i := w.Rand.IntN(len(w.busy))
	l := w.busy[i]
	m := l.queue[0]
	if l.queue = l.queue[1:]; len(l.queue) == 0 {
		w.busy[i] = w.busy[len(w.busy)-1]
		w.busy = w.busy[:len(w.busy)-1]
		delete(w.links, l.ends)
	}
	if from, to := w.byName[m.From], w.byName[m.To]; w.reaches(from, to) {
		to.Step(w.Now(to), m)
		w.Flush(to)
	} else if !from.dead {
		from.Down(m.To)
		w.Flush(from)
	}
	return true
}

// Drain delivers messages until there are none.
func (w *Network) Drain() {
	for w.Step() {
	}
}

// Tick advances the time, ticks every peer, and delivers nothing.
func (w *Network) Tick() {
	w.now = w.now.Add(chord.TickInterval)
	for _, p := range slices.Concat(w.live, w.ordinary) {
		p.Tick(w.Now(p))
		if w.now.UnixNano()%int64(chord.RoundTicks*chord.TickInterval) == 0 {
			w.probeLinks(p)
		}
		w.Flush(p)
	}
}

// probeLinks stands in for the heartbeats between peers that send each other little.
func (w *Network) probeLinks(p *Peer) {
	linked := p.Attached()
	if p.Resting() {
		linked = append(linked, p.Peers()...)
	}
	for _, name := range linked {
		if !w.reaches(p, w.byName[name]) {
			p.Down(name)
		}
	}
}

func (*Network) reaches(from, to *Peer) bool { return to != nil && !to.dead && to.Side == from.Side }

// Run lets ticks pass, and delivers all messages after each.
func (w *Network) Run(ticks int) {
	for range ticks {
		w.Tick()
		w.Drain()
	}
}

// Lookup finds the owner of a key from a peer, and lets time pass if it must.
func (w *Network) Lookup(p *Peer, key chord.ID) chord.Result {
	return w.Await(p, p.Lookup(w.Now(p), key))
}

// Await returns the Result of a peer's request, and lets time pass if it must.
func (w *Network) Await(p *Peer, seq uint64) chord.Result {
	w.Flush(p)
	for w.Drain(); ; w.Run(1) {
		if r, ok := p.Results[seq]; ok {
			delete(p.Results, seq)
			return r
		}
		if p.dead {
			return chord.Result{Seq: seq, Err: chord.ErrTimeout}
		}
	}
}

// atOwner calls f with the peer that a random peer finds to own a key, until f returns
// another error than chord.ErrNotOwner, or a round has passed.
func (w *Network) atOwner(key string, f func(*Peer) error) (err error) {
	for range chord.RoundTicks {
		r := w.Lookup(w.Any(), chord.Hash(key))
		if r.Err != nil {
			return r.Err
		}
		if err = f(w.byName[r.Owner.Peer]); err != chord.ErrNotOwner {
			break
		}
		w.Run(1)
	}
	return err
}

// Put stores records at the owner of their key, and waits for the replicas.
func (w *Network) Put(key string, records ...chord.Record) error {
	return w.atOwner(key, func(p *Peer) error {
		seq, err := p.Put(w.Now(p), key, records...)
		if err != nil {
			return err
		}
		return w.Await(p, seq).Err
	})
}

// Get reads the records of a key at its owner.
func (w *Network) Get(key string) (records []chord.Record, err error) {
	err = w.atOwner(key, func(p *Peer) (err error) {
		records, err = p.Get(w.Now(p), key)
		return err
	})
	return records, err
}
