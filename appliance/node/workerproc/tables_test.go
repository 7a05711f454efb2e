package workerproc

import (
	"strconv"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// twoNodes starts n1, whose I-CSCF is for some services, and makes the state know a
// node n2 with an I-CSCF i2 for all.
func twoNodes(w *world, services ...string) (p *process, i1, i2 uint32) {
	cfg := configuration(w.dir)
	for i := range cfg.Workers {
		if cfg.Workers[i].Kind == config.ICSCF {
			cfg.Workers[i].Services = services
		}
	}
	n2 := NodeOf(configuration(w.dir), "v1")
	n2.Name, n2.Service = "n2", n2.Service.Next()
	res := w.apply(state.Command{PutNode: &n2}, state.Command{PutWorker: &state.Worker{ID: "i2", Kind: state.ICSCF, Node: "n2"}})
	p = w.begin(cfg)
	sleep(2 * time.Second)
	for id, e := range *p.engines.Load() {
		if e.group.Kind == state.ICSCF {
			i1 = id
		}
	}
	if i1 == 0 {
		w.t.Fatalf("no I-CSCF runs; log:\n%s", p.log)
	}
	return p, i1, res[1].Group
}

func TestICSCFsAreChosenByLoad(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p, i1, i2 := twoNodes(w)
		tb := p.tables
		least := func(want uint32) {
			t.Helper()
			if got, ok := tb.LeastLoaded(state.Calls); !ok || got != want {
				t.Errorf("chose %d, %t, want %d", got, ok, want)
			}
		}
		least(i1) // nobody has reported the other one: it may not be there
		a, b := w.conn("n1"), w.conn("n2")
		tb.report(a, map[uint32]float64{i1: 0, i2: 0})
		least(i1)                      // between equals the own one
		least(i1)                      // also with one more
		p.engine(i1).inFlight.Add(100) // a backlog counts before it is reported
		least(i2)
		tb.report(a, nil) // a front that has just begun knows nobody yet
		tb.report(b, map[uint32]float64{i2: 0})
		least(i2)
		if !tb.Reachable(i2) {
			t.Error("one front knows the other I-CSCF, but it counts as gone")
		}
		tb.forget(b)
		if tb.Reachable(i2) {
			t.Error("it counts as there although no front that is linked knows it")
		}
		least(i1)
	})
}

func TestAnICSCFGetsWhatItIsFor(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p, i1, i2 := twoNodes(w, "register")
		for i, tt := range []struct {
			method string
			known  []uint32 // I-CSCFs that are there
			want   uint32
		}{
			{"REGISTER", []uint32{i1, i2}, i1}, // it has the same load, and is of this process
			{"INVITE", []uint32{i1, i2}, i2},
			{"MESSAGE", []uint32{i1, i2}, i2},
			{"INVITE", []uint32{i1}, i1}, // better than nobody
		} {
			loads := map[uint32]float64{}
			for _, g := range tt.known {
				loads[g] = 0
			}
			p.tables.report(w.conn("n1"), loads)
			m, err := sipmsg.Parse(request(flowAt("n1", 1), tt.method, strconv.Itoa(i)))
			if err != nil {
				t.Fatal(err)
			}
			if g, err := p.tables.route(state.ICSCF, m); err != nil || g != tt.want {
				t.Errorf("%s with %v there goes to %d, %v, want %d", tt.method, tt.known, g, err, tt.want)
			}
		}
	})
}

// conn is any value that stands for the link to a front.
func (w *world) conn(node string) *link.Conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fronts[node].conn
}

func TestReachable(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p, i1, _ := twoNodes(w)
		n2 := NodeOf(configuration(w.dir), "v1")
		n2.Name, n2.Service = "n2", n2.Service.Next()
		s2 := w.apply(state.Command{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}})[0].Group
		sleep(0)
		check := func(what string, g uint32, want bool) {
			t.Helper()
			if got := p.tables.Reachable(g); got != want {
				t.Errorf("%s: %t, want %t", what, got, want)
			}
		}
		check("the own I-CSCF", i1, true)
		check("an S-CSCF elsewhere, through a front", s2, true)
		check("a group that there is not", 99, false)
		for n := range w.fronts {
			w.at(n, func(f *fakeFront) { f.down = true; f.conn.Close() })
		}
		sleep(time.Second)
		check("an S-CSCF elsewhere without any front", s2, false)
		check("the own I-CSCF without any front", i1, true)
	})
}

// A response whose transaction was lost goes to the engine that its top Via shows,
// whatever kind that is of.
func TestAResponseFindsTheEngineOfItsVia(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		sleep(2 * time.Second)
		engines := *p.engines.Load()
		if len(engines) != len(state.KindsWith(state.Default)) {
			t.Fatalf("%d engines", len(engines))
		}
		req, err := sipmsg.Parse(request(flowAt("n1", 1), "INVITE", "call"))
		if err != nil {
			t.Fatal(err)
		}
		for id, e := range engines {
			m := req.Response(200, "", "b")
			m.Push(sipmsg.ViaHeader, "SIP/2.0/UDP "+e.layerCfg.SentBy(transaction.Peer{})+";branch="+token.Branch(e.layerCfg.Token, "x"))
			if to, err := (core{e}).Route(state.SCSCF, m); err != nil || to.Group != id {
				t.Errorf("the Via of the %s leads to %d, %v, want %d", e.group.Kind, to.Group, err, id)
			}
		}
	})
}

func TestRememberedCallsAreBounded(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		tb := w.begin(configuration(w.dir)).tables
		for range 3 {
			for i := range maxCallIDs - 1 {
				tb.now[strconv.Itoa(i)] = 1
			}
			tb.remember("last but one", 1)
			tb.remember("last", 1)
			if n := len(tb.now) + len(tb.old); n > 2*maxCallIDs {
				t.Errorf("%d Call-IDs are remembered", n)
			}
			for _, id := range []string{"last but one", "last"} {
				if _, ok := tb.Call(id); !ok {
					t.Errorf("%s is forgotten", id)
				}
			}
		}
	})
}
