package crowd

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/lab/phone"
)

const (
	// CallEvery is the time between two calls to a stream phone, and so the resolution of its outage.
	CallEvery = time.Second
	// callsAtOnce is how many stream phones are called that often; more share those calls.
	callsAtOnce = 40
	// callerWaits is how long a caller waits for a phone to ring.
	callerWaits = 15 * time.Second
)

// streamWatch calls the stream phones during one fault. Nothing prompts them to reconnect.
type streamWatch struct {
	s        *streams
	happened chan struct{} // closed when the fault has
	served   chan struct{} // closed when the lanes work again
	stop     context.CancelFunc
	running  sync.WaitGroup
	results  []StreamResult
}

// watchStreams begins just before a fault, and also where there are no stream phones.
func (c *Crowd) watchStreams(ctx context.Context) *streamWatch {
	w := &streamWatch{s: c.streams, happened: make(chan struct{}), served: make(chan struct{})}
	if ctx, w.stop = context.WithCancel(ctx); w.s == nil {
		return w
	}
	w.results = make([]StreamResult, len(w.s.phones))
	for i, p := range w.s.phones {
		farHangsUp := (i/2+i/(2*len(w.s.Habits))+c.judged)%2 == 0
		w.running.Go(func() { w.results[i] = w.follow(ctx, p, i, farHangsUp) })
	}
	return w
}

func (w *streamWatch) wait() []StreamResult {
	w.running.Wait()
	return w.results
}

func (w *streamWatch) close() {
	w.stop()
	w.running.Wait()
}

// follow judges the ith phone. Its call is ended by the far end at the fault, or else by
// the phone when it is back.
func (w *streamWatch) follow(ctx context.Context, p *streamPhone, i int, farHangsUp bool) StreamResult {
	calls := &probes{rang: make(chan struct{}, 1)}
	r := StreamResult{StreamPhone: p.StreamPhone}
	r.Unreachable = !w.callUntilBack(ctx, p, i, calls, p.InCall && farHangsUp)
	r.Outage = outage(calls.list(), time.Now())
	if err := p.refusal.Load(); err != nil {
		r.Refusal = *err
	}
	if !r.Unreachable {
		calls.undecided.Wait()
	}
	for _, c := range calls.list() {
		if r.Calls++; c.rang.IsZero() {
			r.Missed++
		}
	}
	if r.Unreachable {
		_ = w.s.c.revive(ctx, p.Phone) // the next Prepare reports a failure
	}
	if p.InCall {
		r.ByeLost = !w.hangUp(ctx, p, farHangsUp)
	}
	return r
}

// callUntilBack reports whether a call rang that was placed after the lanes worked again.
func (w *streamWatch) callUntilBack(ctx context.Context, p *streamPhone, i int, calls *probes, hangUp bool) bool {
	n := time.Duration(len(w.s.phones))
	every := max(CallEvery, CallEvery*n/callsAtOnce)
	next := time.NewTimer(every * time.Duration(i+1) / n)
	defer next.Stop()
	var giveUp <-chan time.Time
	var faultAt, servedAt time.Time
	for happened, served := w.happened, (chan struct{})(nil); ; {
		select {
		case <-next.C:
		case <-happened:
			if happened, served, faultAt = nil, w.served, time.Now(); hangUp {
				p.far.HangUp()
			}
		case <-served:
			served, servedAt = nil, time.Now()
			giveUp = time.After(max(w.s.Wait-servedAt.Sub(faultAt), stepWithin))
		case <-calls.rang:
			if giveUp != nil && slices.ContainsFunc(calls.list(), func(c probe) bool { return !c.rang.IsZero() && !c.placed.Before(servedAt) }) {
				return true
			}
			continue
		case <-giveUp:
			return false
		case <-ctx.Done():
			return false
		}
		calls.place(ctx, w.s.prober, p.aor)
		next.Reset(every)
	}
}

// hangUp ends a phone's call, and reports whether the BYE arrived.
func (w *streamWatch) hangUp(ctx context.Context, p *streamPhone, byFar bool) bool {
	from, to := p.own, p.far
	if p.own, p.far = nil, nil; byFar {
		from, to = to, from
	}
	from.HangUp()
	select {
	case <-to.FarEnded():
		return true
	case <-time.After(w.s.c.timeout(stepWithin)):
	case <-ctx.Done():
	}
	to.HangUp()
	return false
}

// probe is a call to a stream phone.
type probe struct{ placed, rang time.Time }

// probes are those to one phone, in order.
type probes struct {
	rang      chan struct{}  // capacity 1
	undecided sync.WaitGroup // have not rung, and still may

	mu  sync.Mutex
	all []probe
}

func (ps *probes) list() []probe {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.Clone(ps.all)
}

func (ps *probes) place(ctx context.Context, from *phone.Phone, to string) {
	ps.mu.Lock()
	i := len(ps.all)
	ps.all = append(ps.all, probe{placed: time.Now()})
	ps.mu.Unlock()
	ps.undecided.Add(1)
	decided := sync.OnceFunc(ps.undecided.Done)
	rings := sync.OnceFunc(func() {
		ps.mu.Lock()
		ps.all[i].rang = time.Now()
		ps.mu.Unlock()
		decided()
		select {
		case ps.rang <- struct{}{}:
		default:
		}
	})
	go func() {
		defer decided()
		ctx, cancel := context.WithTimeout(ctx, callerWaits)
		defer cancel()
		// The phone declines after it rang; nobody repeats a 180 that was lost.
		if r, _ := from.Call(ctx, to, phone.CallOptions{OnRinging: rings}); r.Status == 486 {
			rings()
		}
	}()
}

// outage is the longest time from the placing of a call until it or a later one rang, or until end.
func outage(calls []probe, end time.Time) (longest time.Duration) {
	for _, c := range slices.Backward(calls) {
		if !c.rang.IsZero() && c.rang.Before(end) {
			end = c.rang
		}
		longest = max(longest, end.Sub(c.placed))
	}
	return longest
}
