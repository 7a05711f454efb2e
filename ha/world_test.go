package ha

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/ha/pair"
)

// world is some processes with disks, a network between them that may lose,
// repeat, delay and reorder, and a cluster state, in virtual time.
type world struct {
	t  testing.TB
	mu sync.Mutex
	source

	nodes map[string]*station
	state map[uint32]*pairing

	watermark string
	overruled func(uint32, pair.Position) bool

	compactAt   int64 // of the journals; 0: the default
	loss, twice float64
	slowest     time.Duration // of a message
	cut         map[[2]string]bool
	noQuorum    bool
	bytes       int // sent
	messages    int
	commits     int // proposals to the cluster state
}

// pairing is what the cluster state says of one group.
type pairing struct {
	epoch            uint64
	serving, standby string
	synced           bool
	process          uint64 // of the standby, that was found in sync
}

// station is a process, or what is left of it.
type station struct {
	name  string
	disk  *fakeDisk
	now   func() time.Time // its wall clock; nil: the true one
	clock *SteadyClock     // nil: the time of day
	tail  []byte           // nil: its journal has none
	r     *Replicated      // nil: it is down
	off   bool             // no message comes from it or reaches it
	deaf  bool             // it has no way to the cluster state
	late  time.Time        // until when it gets no processor: what it says and hears waits
}

func newWorld(t testing.TB, seed uint64, names ...string) *world {
	w := &world{
		t: t, source: newSource(seed), slowest: time.Millisecond,
		nodes: map[string]*station{}, state: map[uint32]*pairing{}, cut: map[[2]string]bool{},
	}
	for _, name := range names {
		w.nodes[name] = &station{name: name, disk: newFakeDisk()}
	}
	return w
}

// dice is a source that many goroutines use.
type dice struct {
	mu  sync.Mutex
	pcg *rand.PCG
}

func (d *dice) Uint64() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pcg.Uint64()
}

// source draws the random decisions of a seed.
type source struct{ rng *rand.Rand }

func newSource(seed uint64) source { return source{rand.New(&dice{pcg: rand.NewPCG(seed, 7)})} }

func (s source) chance(p float64) bool { return s.rng.Float64() < p }

func (s source) delay(most time.Duration) time.Duration {
	return time.Duration(s.rng.Int64N(int64(most) + 1))
}

// start begins a process on what its disk holds.
func (w *world) start(name string) {
	w.t.Helper()
	n := w.nodes[name]
	n.disk.hook = func(op, _ string) error {
		if op == "sync" {
			w.mu.Lock()
			d := w.delay(3 * time.Millisecond)
			w.mu.Unlock()
			time.Sleep(d)
		}
		return nil
	}
	j, err := OpenJournal("d", Options{Identity: "cluster/" + name, fs: n.disk, Tail: n.tail, Clock: n.clock, now: n.now, Log: quiet, Salvage: true, Watermark: w.watermark, CompactAt: w.compactAt, SegmentSize: w.compactAt})
	if err != nil {
		w.t.Fatal(err)
	}
	r := NewReplicated(j, PairOptions{
		Self: name, Cluster: "cluster", Log: quiet, Overruled: w.overruled,
		Send: func(to string, msg []byte) bool { return w.send(name, to, append([]byte(nil), msg...)) },
		Commit: func(group uint32, epoch uint64, standby string, process uint64, done func(error)) {
			w.commit(name, group, epoch, standby, process, done)
		},
	})
	w.mu.Lock()
	n.r, n.deaf = r, false
	w.mu.Unlock()
	w.publish()
}

// kill ends a process: what it had not yet written is gone, and some of what
// was not synced; after a power cut all of that.
func (w *world) kill(name string, power bool) {
	w.mu.Lock()
	n := w.nodes[name]
	r, d := n.r, n.disk
	d.mu.Lock()
	d.failAt, d.cut = d.calls+1, true
	d.mu.Unlock()
	n.r = nil
	if n.tail = slices.Clone(n.tail); power {
		clear(n.tail)
	}
	var rng *rand.Rand
	if !power {
		rng = w.rng
	}
	n.disk = d.afterPowerCut(rng)
	w.mu.Unlock()
	r.Close()
}

func (w *world) send(from, to string, msg []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bytes += len(msg)
	w.messages++
	if w.nodes[from].r == nil || w.nodes[from].off || w.nodes[to].off || w.cut[[2]string{from, to}] || w.chance(w.loss) {
		return true
	}
	times := 1
	if w.chance(w.twice) {
		times = 2
	}
	late := max(time.Until(w.nodes[from].late), time.Until(w.nodes[to].late), 0)
	for range times {
		time.AfterFunc(late+w.delay(w.slowest), func() {
			w.mu.Lock()
			r := w.nodes[to].r
			w.mu.Unlock()
			if r != nil {
				r.Receive(from, msg)
			}
		})
	}
	return true
}

var errNoQuorum = errors.New("no quorum")

// commit is the cluster state's SetSynced.
func (w *world) commit(by string, group uint32, epoch uint64, standby string, process uint64, done func(error)) {
	w.mu.Lock()
	w.commits++
	d := time.Millisecond + w.delay(4*time.Millisecond)
	// Without a quorum the outcome is not known: it may still come.
	fails := w.noQuorum
	comes := !fails || w.chance(0.3)
	if w.nodes[by].deaf {
		fails, comes = true, false
	}
	w.mu.Unlock()
	time.AfterFunc(d, func() {
		var err error
		if comes {
			w.mu.Lock()
			p := w.state[group]
			if p.epoch != epoch || p.standby != standby {
				err = errors.New("conflict")
			} else {
				p.synced, p.process = process != 0, process
			}
			w.mu.Unlock()
			w.publish()
		}
		if fails {
			time.AfterFunc(100*time.Millisecond, func() { done(errNoQuorum) })
			return
		}
		done(err)
	})
}

// change changes the cluster state.
func (w *world) change(f func()) {
	w.mu.Lock()
	f()
	w.mu.Unlock()
	w.publish()
}

// publish gives every process the state, some time later, in order.
func (w *world) publish() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.nodes {
		time.AfterFunc(w.delay(3*time.Millisecond), func() { w.feed(name) })
	}
}

func (w *world) feed(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.nodes[name]
	if n.r == nil || n.deaf {
		return
	}
	n.r.SetGroups(w.roles(name))
}

func (w *world) roles(name string) []GroupRole {
	var roles []GroupRole
	for id, p := range w.state {
		switch name {
		case p.serving:
			roles = append(roles, GroupRole{id, p.epoch, Serving, p.standby, p.synced, p.process})
		case p.standby:
			roles = append(roles, GroupRole{id, p.epoch, Standby, p.serving, p.synced, p.process})
		}
	}
	slices.SortFunc(roles, func(a, b GroupRole) int { return int(a.Group) - int(b.Group) })
	return roles
}

// takeover makes the standby the server, if the state allows it: the process
// that was in sync still lives.
func (w *world) takeover(group uint32, forced bool) bool {
	done := false
	w.change(func() {
		p := w.state[group]
		if r := w.nodes[p.standby].r; forced || p.synced && r != nil && r.instance == p.process {
			p.serving, p.standby = p.standby, p.serving
			p.epoch, p.synced, done = p.epoch+1, false, true
		}
	})
	return done
}

// handOver is a planned takeover: the server lets the group go when its standby
// holds everything, and is the standby in sync from then on.
func (w *world) handOver(group uint32) bool {
	before := w.pairing(group)
	r := w.nodes[before.serving].r
	flushed := make(chan error, 1)
	r.Flush(group, func(err error) { flushed <- err })
	select {
	case err := <-flushed:
		if err != nil {
			return false
		}
	case <-time.After(time.Second):
		return false
	}
	done := false
	w.change(func() {
		if p := w.state[group]; p.epoch == before.epoch && p.synced {
			*p, done = pairing{p.epoch + 1, p.standby, p.serving, true, r.instance}, true
		}
	})
	return done
}

func (w *world) pairing(group uint32) pairing {
	w.mu.Lock()
	defer w.mu.Unlock()
	return *w.state[group]
}

// await lets virtual time pass until ok, at most for d.
func (w *world) await(what string, d time.Duration, ok func() bool) {
	w.t.Helper()
	for end := time.Now().Add(d); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("%s: not within %v; state %+v; %s", what, d, w.state, w.statuses())
		}
	}
}

func (w *world) statuses() string {
	out := ""
	for name, n := range w.nodes {
		if n.r != nil {
			out += fmt.Sprintf("\n%s: %+v", name, n.r.Status())
		}
	}
	return out
}

func (w *world) awaitSync(groups ...uint32) {
	w.t.Helper()
	w.await("in sync", 10*time.Second, func() bool {
		for _, g := range groups {
			p := w.pairing(g)
			if r := w.nodes[p.standby].r; !p.synced || r == nil || r.instance != p.process {
				return false
			}
		}
		return true
	})
}

func (w *world) close() {
	for _, n := range w.nodes {
		if n.r != nil {
			n.r.Close()
		}
	}
	time.Sleep(time.Second) // what is under way
}
