package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

// The mean intervals at which calls and re-registrations start.
const (
	callInterval    = 65 * time.Millisecond
	refreshInterval = 125 * time.Millisecond
)

// abortTimeout is how long calls may take to end once a demo with killed nodes is over.
const abortTimeout = 3 * time.Second

// traffic runs the phones and the visitors until the time is over, the screen returns
// or ctx ends.
func traffic(ctx context.Context, o Options, s Session, ns *nodes, f *fleet, web *web) (err error) {
	abort, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	ctx, quit := context.WithCancel(ctx)
	defer quit()
	if o.For > 0 {
		defer time.AfterFunc(o.For, quit).Stop()
	}
	var wg sync.WaitGroup
	wg.Go(func() { web.callUntil(ctx, abort) })
	wg.Go(func() { f.callUntil(ctx, abort) })
	wg.Go(func() { f.refreshUntil(ctx, abort) })
	switch {
	case o.Screen != nil:
		err = o.Screen(ctx, s)
		quit()
	case !o.Plain:
		show(ctx, o.Err, f, time.Now())
	}
	<-ctx.Done()
	if _, killed := ns.close(); killed { // else a request to a dead node would hold the demo up until it times out
		defer time.AfterFunc(abortTimeout, func() {
			stop(errors.New("no answer by the end of the demo"))
			f.close() // a phone that has sent its BYE ignores abort
		}).Stop()
	}
	wg.Wait()
	return err
}

// figures counts the calls of the phones and the visitors, for the header of a screen.
func figures(f *fleet, w *web) string {
	r := f.result()
	w.addTo(&r)
	return fmt.Sprintf("demo: %d calls ok, %d lost", r.CallsOK+r.WebCallsOK, r.CallsFailed+r.WebCallsFailed)
}

// repeat starts do at random intervals around a mean until ctx ends, at most limit at
// a time, and waits for those that are under way.
func (f *fleet) repeat(ctx context.Context, mean time.Duration, limit int, do func()) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, limit)
	for ctx.Err() == nil {
		select {
		case slots <- struct{}{}:
			wg.Go(func() {
				defer func() { <-slots }()
				do()
			})
		default:
		}
		f.mu.Lock()
		interval := f.pace.stretch(mean)
		f.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-time.After(rand.N(2 * interval)):
		}
	}
}

// callUntil makes calls between idle phones until ctx ends. Calls that are up then
// end normally, unless abort ends too.
func (f *fleet) callUntil(ctx, abort context.Context) {
	f.repeat(ctx, callInterval, callsAtOnce, func() {
		if a, b, ok := f.pair(); ok {
			f.call(abort, a, b)
		}
	})
}

// refreshUntil re-registers idle phones until ctx ends.
func (f *fleet) refreshUntil(ctx, abort context.Context) {
	f.repeat(ctx, refreshInterval, registerAtOnce, func() {
		if m := f.idlePhone(); m != nil {
			f.refresh(abort, m)
		}
	})
}

func (f *fleet) idlePhone() *member {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.idle) == 0 {
		return nil
	}
	return f.takeIdle()
}

func (f *fleet) refresh(ctx context.Context, m *member) {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	err := m.Register(ctx)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = append(f.idle, m)
	if err != nil {
		f.res.RefreshesFailed++
		f.note("a re-registration failed: " + strings.TrimPrefix(err.Error(), "register "+m.aor+": "))
	}
}
