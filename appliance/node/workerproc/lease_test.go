package workerproc

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/lease"
)

func (w *world) grant(yes bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deny = !yes
}

// answered reports whether an OPTIONS for a group is answered at n1.
func (w *world) answered(group uint32, callID string) bool {
	w.t.Helper()
	return len(w.send("n1", frame(group, flowAt("n1", 1), "OPTIONS", callID))) > 0
}

// silent reports whether n1 heard last that a group's server serves nobody.
func (w *world) silent(group uint32) bool {
	w.t.Helper()
	all := heard[rpc.LoadMsg](w, "n1", rpc.Load)
	for _, l := range all[len(all)-1].Groups {
		if l.Group == group {
			return l.Silent
		}
	}
	w.t.Fatalf("n1 heard nothing of group %d", group)
	return false
}

func TestNothingIsServedWithoutALease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		if !w.answered(g, "a") {
			t.Fatal("with a lease nothing is served")
		}
		w.grant(false)
		sleep(lease.Length)
		if w.answered(g, "b") {
			t.Error("it is served without a lease")
		}
		if sleep(reportEvery); !w.silent(g) {
			t.Error("the fronts do not hear that nobody is served")
		}
		w.grant(true)
		sleep(2 * lease.RenewEvery)
		if !w.answered(g, "c") {
			t.Error("it is not served with a new lease")
		}
		if sleep(reportEvery); w.silent(g) {
			t.Error("the fronts hear that nobody is served with a new lease")
		}
		contains(t, p.log, "no lease", 1)
		contains(t, p.log, "lease granted", 2)
	})
}

func TestAFrontThatDoesNotAnswerCostsNoLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.at("n1", func(f *fakeFront) { f.answer = "never" })
		for range 20 {
			if sleep(lease.RenewEvery); !p.lease.Valid(p.clock()) {
				t.Fatal("the lease has ended")
			}
		}
		if !w.answered(g, "a") {
			t.Error("it is not served")
		}
	})
}

// A leader whose disk hangs does not learn of its successor, and refuses every lease.
func TestADeposedLeaderCostsNoLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		for _, node := range p.links.order {
			w.at(node, func(f *fakeFront) { f.deposed = true })
			for range 20 {
				if sleep(lease.RenewEvery); !p.lease.Valid(p.clock()) {
					t.Fatalf("the lease has ended while %s refuses it", node)
				}
			}
			w.at(node, func(f *fakeFront) { f.deposed = false })
		}
	})
}

// A process that stood still while another one took over hears of its new lease
// before it hears of that: the lease does not count before both are there.
func TestALeaseCountsForTheStateOfItsGrantorOnly(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.grant(false)
		sleep(lease.Length)
		w.mu.Lock()
		stale := w.st
		next, _ := w.st.Apply(w.st.Index()+1, []state.Command{{Set: &state.Set{Name: "k", Value: "v"}}})
		w.st = next // which nobody tells
		w.mu.Unlock()
		w.grant(true)
		sleep(staleAfter - time.Millisecond) // then another front is asked
		if p.lease.Valid(p.clock()) || w.answered(g, "a") {
			t.Error("a lease counts for a copy of the state that is older")
		}
		w.mu.Lock()
		w.st = stale
		w.mu.Unlock()
		w.apply(state.Command{Set: &state.Set{Name: "k", Value: "v"}})
		sleep(300 * time.Millisecond)
		if !w.answered(g, "b") {
			t.Error("it does not count for one that is as new")
		}
	})
}

// A controller that waits for its disk passes on leases that count for a state
// which it cannot tell.
func TestAFrontWhoseStateIsBehindCostsNoLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		w.at("n1", func(f *fakeFront) { f.slow = true })
		for i := range 60 {
			w.apply(state.Command{Set: &state.Set{Name: "k", Value: fmt.Sprint(i)}})
			if sleep(50 * time.Millisecond); !p.lease.Valid(p.clock()) {
				t.Fatalf("the lease has ended after %d changes; the state is fed by %v", i+1, w.feeding())
			}
		}
		w.at("n1", func(f *fakeFront) { f.slow = false })
		for _, want := range []string{"n2", "n1"} {
			w.report()
			if sleep(0); !slices.Equal(w.feeding(), []string{want}) {
				t.Errorf("the state is fed by %v, want %s", w.feeding(), want)
			}
			sleep(staleFor)
		}
	})
}

// A stalled leader leaves every front behind for a moment. The front that feeds
// the state afterwards can still be replaced.
func TestAFrontIsReplacedAfterAllFrontsWereBehind(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		for range 6 {
			slow := w.feeding()[0]
			w.at(slow, func(f *fakeFront) { f.slow = true })
			for i := range 60 {
				w.apply(state.Command{Set: &state.Set{Name: "k", Value: fmt.Sprint(i)}})
				if sleep(50 * time.Millisecond); !p.lease.Valid(p.clock()) {
					t.Fatalf("the lease has ended while %s is slow; the state is fed by %v", slow, w.feeding())
				}
			}
			w.at(slow, func(f *fakeFront) { f.slow = false })
		}
	})
}

func TestAProcessServesNoGroupThatItLost(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		w.takeOver(g, "p2")
		if w.answered(g, "a") {
			t.Error("it serves a group that another worker has taken over")
		}
		if got := w.groups("n1"); slices.Contains(got, g) {
			t.Errorf("the front hears that it serves %v", got)
		}
		w.takeOver(g, "p1")
		sleep(0)
		if !w.answered(g, "b") {
			t.Error("it does not serve a group that it was given again")
		}
		// A worker that lost its group to this one may still speak.
		w.takeOver(g, "p2")
		old := frame(p.groups()[state.SCSCF], sipmsg.Flow{}, "OPTIONS", "c")
		old.From, old.Epoch, old.Entry = g, 1, 's'
		w.send("n1", old)
		p.countMu.Lock()
		defer p.countMu.Unlock()
		if p.counts["stale_epoch"] != 1 {
			t.Errorf("counts are %v, want one stale_epoch", p.counts)
		}
	})
}

// groups returns the groups that the process has engines for, by kind.
func (p *process) groups() map[state.Kind]uint32 {
	out := map[state.Kind]uint32{}
	for id, e := range *p.engines.Load() {
		out[e.group.Kind] = id
	}
	return out
}

// pair gives each worker a partner on node n2.
func (w *world) pair() {
	w.t.Helper()
	var cmds []state.Command
	cmds = append(cmds, state.Command{PutNode: &state.Node{
		Name: "n2", ClusterAddr: "192.0.2.11:7400", Service: netip.AddrFrom4([4]byte{192, 0, 2, 100 + '2'}), P: 5060, I: 4060, S: 6060, Controller: true,
	}})
	for _, k := range state.KindsWith(state.Default) {
		id := string(k)[:1]
		cmds = append(cmds, state.Command{PutWorker: &state.Worker{ID: id + "2", Kind: k, Node: "n2"}},
			state.Command{SetPartner: &state.SetPartner{Worker: id + "1", Partner: id + "2"}})
	}
	for _, r := range w.apply(cmds...) {
		if err := r.Check(); err != nil {
			w.t.Fatal(err)
		}
	}
	sleep(0)
}

// takeOver commits a takeover of a group by a worker.
func (w *world) takeOver(group uint32, to string) {
	w.t.Helper()
	g, _ := w.state().Group(group)
	r := w.apply(state.Command{Takeover: &state.Takeover{Group: group, From: g.Serving, To: to, Epoch: g.Epoch, Reason: state.Operator, Forced: true}})
	if err := r[0].Check(); err != nil {
		w.t.Fatal(err)
	}
	sleep(0)
}

func TestAPartnersPromiseStandsInForALease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		w.grant(false)
		ctx := t.Context()
		go func() { // the partner: it promises whatever it is asked
			for tick := time.NewTicker(20 * time.Millisecond); ctx.Err() == nil; {
				select {
				case <-tick.C:
				case <-ctx.Done():
					return
				}
				w.mu.Lock()
				for _, f := range w.fronts {
					for i, s := range f.said {
						if s.method != rpc.Pair {
							continue
						}
						f.said[i].method = "answered"
						if m := decoded[rpc.PairMsg](t, s.payload); m.Promise != nil && m.To == "n2" {
							m.Promise.Given = true
							delete(m.Promise.Groups, 0)
							f.notify(rpc.Pair, rpc.PairMsg{From: "n2", Promise: m.Promise})
						}
					}
				}
				w.mu.Unlock()
			}
		}()
		sleep(3 * time.Second)
		if p.lease.Valid(p.clock()) || !w.answered(g, "a") {
			t.Error("a group whose partner promises not to serve it is not served")
		}
		w.takeOver(g, "p2")
		sleep(0)
		if w.answered(g, "b") {
			t.Error("it is served though another worker took over")
		}
	})
}

func TestAPartnerThatPromisedDoesNotServe(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		w.takeOver(g, "p2")
		ask := func(epoch uint64) {
			w.at("n1", func(f *fakeFront) {
				f.said = nil
				f.notify(rpc.Pair, rpc.PairMsg{From: "n2", Promise: &rpc.PromiseMsg{Instance: 7, Asked: 8, Groups: map[uint32]uint64{g: epoch}}})
			})
			sleep(0)
		}
		given := func() (n int) {
			for front := range w.fronts {
				for _, m := range heard[rpc.PairMsg](w, front, rpc.Pair) {
					if m.Promise != nil && m.Promise.Given && m.Promise.Instance == 7 && m.Promise.Asked == 8 && m.Promise.Groups[g] == 2 {
						n++
					}
				}
			}
			return n
		}
		if ask(2); given() != 0 {
			t.Error("it promises while controllers grant leases")
		}
		w.grant(false)
		sleep(2 * aloneAfter)
		if ask(1); given() != 0 {
			t.Error("it promises about an epoch that has passed")
		}
		if ask(2); given() == 0 {
			t.Error("it promises nothing")
		}
		w.grant(true)
		w.takeOver(g, "p1")
		sleep(lease.Length - time.Millisecond)
		if p.engine(g) != nil {
			t.Error("it serves what it promised not to")
		}
		sleep(lease.Drift + 2*time.Millisecond)
		if p.engine(g) == nil {
			t.Error("it does not serve after its promise ended")
		}
	})
}

func TestAProcessWhoseRouterStandsStillAsksForNoLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		hold := make(chan struct{})
		for shard := range eventrouter.Shards {
			p.router.Post(shard, event{fn: func() { <-hold }})
		}
		sleep(hungAfter + lease.Length + time.Second)
		if p.lease.Valid(p.clock()) {
			t.Error("it holds a lease")
		}
		close(hold)
		sleep(time.Second)
		if !p.lease.Valid(p.clock()) {
			t.Error("it does not ask again")
		}
	})
}

// The flows of a node whose service address has moved are told to the front
// that holds it now, and what is sent over them goes there.
func TestFlowsGoWithTheServiceAddress(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		flow := flowAt("n1", 9)
		if resp := w.register(flow, g, "r"); resp.Status() != 200 {
			t.Fatalf("REGISTER was answered %s", resp.Bytes())
		}
		w.at("n2", func(f *fakeFront) { f.said = nil })
		r := w.apply(state.Command{MoveAddress: &state.MoveAddress{Node: "n1", From: "n1", To: "n2"}})
		if err := r[0].Check(); err != nil {
			t.Fatal(err)
		}
		sleep(0)
		if got := heard[rpc.BindMsg](w, "n2", rpc.Bind); len(got) != 1 || got[0].Flow != flow {
			t.Errorf("the front that holds the address now heard of the flows %+v", got)
		}
		w.at("n2", func(f *fakeFront) { f.wire = nil })
		w.send("n1", toAlice(g, flow))
		if w.sent("n2") == 0 {
			t.Error("nothing is sent by the front that holds the address")
		}
		for _, tt := range []struct {
			flow sipmsg.Flow
			want string
		}{
			{flowAt("n2", 1), "n2"},
			{flowAt("n3", 1), "n3"},
			{connection("n1", 1, 0), "n2"},
			{connection("n1", 1, 5), ""}, // closed when the address moved
			{connection("n3", 1, 5), "n3"},
			{sipmsg.Flow{Node: "n1"}, "n2"},
		} {
			if got := p.owner(tt.flow); got != tt.want {
				t.Errorf("%v belongs to %s, want %s", tt.flow, got, tt.want)
			}
		}
	})
}

// A flood for one shard, by every front, makes the readers of the links wait; the
// process renews its lease, follows the state and hears its partner all the same.
func TestAFloodOfSIPDoesNotDelayWhatKeepsTheClusterTogether(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.ICSCF]
		w.pair()
		hold := make(chan struct{})
		defer close(hold)
		raw := request(flowAt("n1", 1), "OPTIONS", "flood")
		for n := range w.fronts {
			w.at(n, func(f *fakeFront) {
				for f.conn.SendSIP(&link.SIP{To: g, Entry: 'i', Flow: flowAt(n, 1), Raw: raw}) == nil {
				}
			})
		}
		m, err := sipmsg.Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		p.router.Post(p.router.Shard(eventrouter.Key(orderKey(m))), event{fn: func() { <-hold }})
		for range 4 {
			sleep(time.Second)
			if !p.lease.Valid(p.clock()) {
				t.Fatal("the lease is lost")
			}
			w.apply(state.Command{Set: &state.Set{Name: "k", Value: "v"}})
			w.at("n2", func(f *fakeFront) { f.notify(rpc.Pair, rpc.PairMsg{From: "n2", Via: []string{"n3"}}) })
			sleep(0)
			if got, want := p.State().Index(), w.state().Index(); got != want {
				t.Errorf("its copy of the state is at %d, the state at %d", got, want)
			}
			p.partners.mu.Lock()
			if at := p.partners.of("n2").heard["n2"]; time.Since(at) > 0 {
				t.Errorf("its partner was heard %v ago", time.Since(at))
			}
			p.partners.mu.Unlock()
		}
	})
}

// What is under way may wait for longer than a router that does nothing may: the
// process is busy, not dead, and the next one would be no faster.
func TestABusyRouterKeepsItsLease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		for shard := range eventrouter.Shards {
			for range 25 {
				p.router.Post(shard, event{fn: func() { time.Sleep(100 * time.Millisecond) }})
			}
		}
		sleep(15 * time.Second)
		if n := p.router.Stats().Queued; n < 1000 {
			t.Errorf("only %d events wait", n)
		}
		sleep(15 * time.Second)
		contains(t, p.log, "no lease", 0)
	})
}
