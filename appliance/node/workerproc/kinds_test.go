package workerproc

import (
	"errors"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha/lease"
)

// doResult is what a function given to Do was called with.
type doResult struct {
	ran   bool
	layer *transaction.Layer
	err   error
}

// callDo calls Do and lets the event router run. The result is filled in when the
// function has run.
func callDo(e *engine) *doResult {
	r := new(doResult)
	e.do("call-1", func(l *transaction.Layer, err error) { *r = doResult{true, l, err} })
	sleep(0)
	return r
}

func TestDoWaitsWhileAGroupIsGivenUp(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		e := p.engine(w.served(p)[state.SCSCF])
		first := callDo(e)
		if first.layer == nil || first.err != nil || !e.serving() {
			t.Fatalf("in service: got %+v, serving %v; want a layer", first, e.serving())
		}
		e.held.set(holdAll)
		held := callDo(e)
		if held.ran || e.serving() {
			t.Fatalf("given up: got %+v, serving %v; want neither", held, e.serving())
		}
		p.resume(e)
		sleep(0)
		if *held != *first {
			t.Errorf("resumed: got %+v, want %+v", held, first)
		}
	})
}

func TestAnEngineDoesNotServeBeforeItIsPublished(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		id := w.served(p)[state.ICSCF]
		g, _ := w.state().Group(id)
		e, err := p.start(w.state(), g, false)
		if err != nil {
			t.Fatal(err)
		}
		defer e.role.Stop()
		if got := callDo(e); got.layer != nil || !errors.Is(got.err, role.ErrNotServing) || e.serving() {
			t.Errorf("got %+v, serving %v; want ErrNotServing", got, e.serving())
		}
	})
}

func TestAnEngineDoesNotServeWithoutALease(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		e := p.engine(w.served(p)[state.SCSCF])
		for n := range w.fronts {
			w.at(n, func(f *fakeFront) { f.cut = true })
		}
		sleep(2 * lease.Length)
		if got := callDo(e); !errors.Is(got.err, role.ErrNotServing) || e.serving() {
			t.Errorf("got %+v, serving %v; want ErrNotServing", got, e.serving())
		}
	})
}
