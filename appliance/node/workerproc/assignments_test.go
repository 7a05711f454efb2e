package workerproc

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
)

// assignBoth proposes the two assignments of a registration, and checks their outcome.
func assignBoth(t *testing.T, p *process, wg *sync.WaitGroup, n int) {
	user := fmt.Sprintf("sip:u%d@ims.test", n)
	for _, kind := range []state.Kind{state.PCSCF, state.SCSCF} {
		wg.Add(1)
		core{p.engine(1)}.Propose(state.Command{Assign: &state.Assign{Kind: kind, User: user}}, func(r state.Result, err error) {
			defer wg.Done()
			if g, ok := p.State().Assignment(kind, user); err != nil || !ok || g != r.Group {
				t.Errorf("%s of %s: the state has group %d after %+v, %v", kind, user, g, r, err)
			}
		})
	}
}

func TestAssignmentsAreBatched(t *testing.T) {
	for _, tt := range []struct {
		name         string
		users        int
		apart        time.Duration // 0: all at once
		fewest, most uint64        // log entries
	}{
		{"a lone registration is one entry", 5, time.Second, 5, 5},
		{"a second of registrations is at most forty entries", 2500, 400 * time.Microsecond, 10, 42},
		{"a burst is split at the limit of a batch", state.MaxBatch, 0, 2, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in(t, func(t *testing.T, w *world) {
				p := w.begin(configuration(w.dir))
				w.served(p)
				before := w.state().Index()
				var wg sync.WaitGroup
				for i := range tt.users {
					assignBoth(t, p, &wg, i)
					sleep(tt.apart)
				}
				wg.Wait()
				if n := w.state().Index() - before; n < tt.fewest || n > tt.most {
					t.Errorf("%d entries, want %d to %d", n, tt.fewest, tt.most)
				}
			})
		})
	}
}

// The leader merges only the batches that reach it together.
func TestOverlappingRegistrationsAreCommittedAtFixedInstants(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		var wg sync.WaitGroup
		for i := range 200 {
			assignBoth(t, p, &wg, 2*i)
			assignBoth(t, p, &wg, 2*i+1)
			before := w.state().Index()
			sleep(time.Millisecond)
			offset := time.Since(time.Now().Truncate(p.State().RegisterPeriod()))
			if committed := w.state().Index() > before; i > 0 && committed != (offset == commitOffset) {
				t.Errorf("%v into a period: committed is %v", offset, committed)
			}
		}
		wg.Wait()
	})
}

func TestRegistrationsOneAfterTheOtherDoNotWaitForABatch(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		for i := range 10 {
			var wg sync.WaitGroup
			began := time.Now()
			assignBoth(t, p, &wg, i)
			if wg.Wait(); time.Since(began) > assignmentDelay {
				t.Errorf("registration %d took %v of virtual time", i, time.Since(began))
			}
			sleep(time.Millisecond)
		}
	})
}

func TestAnAnnouncedSCSCFSavesTheRequestToTheLeader(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		scscf, _ := p.State().MinUser(state.SCSCF, nil)
		for _, tt := range []struct {
			name  string
			group state.GroupID
			age   time.Duration
			asked int
		}{
			{"a fresh one is used", scscf, time.Millisecond, 0},
			{"an old one is not", scscf, reservedFor, 1},
			{"nor one that nobody serves", 99, time.Millisecond, 1},
		} {
			w.at("n1", func(f *fakeFront) { f.notify(rpc.Reserved, rpc.ReservedMsg{IMPI: "u", Group: tt.group}) })
			sleep(tt.age)
			w.at("n1", func(f *fakeFront) { f.asked = 0 })
			got := make(chan state.GroupID, 1)
			core{p.engine(1)}.Reserve(state.SCSCF, "u", func(g state.GroupID, _ error) { got <- g })
			g := <-got
			w.at("n1", func(f *fakeFront) {
				if g != scscf || f.asked != tt.asked {
					t.Errorf("%s: group %d after %d requests", tt.name, g, f.asked)
				}
			})
		}
	})
}

func TestABatchInEverySecondPeriodIsOneEntry(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		w.served(p)
		var wg sync.WaitGroup
		for batch := range 5 {
			<-cadence.After(2 * p.State().RegisterPeriod())
			before := w.state().Index()
			for i := range 20 {
				assignBoth(t, p, &wg, 20*batch+i)
				sleep(300 * time.Microsecond)
			}
			wg.Wait()
			if n := w.state().Index() - before; batch > 0 && n != 1 {
				t.Errorf("batch %d took %d entries", batch, n)
			}
		}
	})
}
