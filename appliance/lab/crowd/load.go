package crowd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"bellwether/appliance/lab/phone"
)

const (
	// loadAtOnce bounds the requests of the load that wait for their ends: what
	// an outage of ten seconds leaves waiting.
	loadAtOnce = 1024
	// loadTalk is how long a call of the load lasts.
	loadTalk = time.Second
	// loadWithin is longer than a phone waits for an answer (64·T1).
	loadWithin = 40 * time.Second
	// maxLoadFailures bounds what is kept of the failures between two verdicts.
	maxLoadFailures = 20
)

// Load is what a crowd does all the time. Per second.
type Load struct {
	Registrations float64 // of a user who is registered already, refreshed
	Calls         float64 // answered at once, ended by the caller after a second
}

// Done is what a load came to.
type Done struct {
	Registrations int `json:"registrations"`
	Calls         int `json:"calls"`
	Skipped       int `json:"skipped"` // were not made, since too many waited for an end
}

// load is what became of it.
type load struct {
	mu   sync.Mutex
	done Done
	lost Verdict // since the last verdict
	more int     // failures that are not kept
}

// failed notes a failure, under what was lost.
func (l *load) failed(n *int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*n++
	if len(l.lost.Failures) == maxLoadFailures {
		l.more++
		return
	}
	l.lost.Failures = append(l.lost.Failures, fmt.Sprintf("load, %s: %v", time.Now().Format("15:04:05.000"), err))
}

// charge adds to a verdict what failed since the last one.
func (l *load) charge(v *Verdict) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v.RegistrationsLost += l.lost.RegistrationsLost
	v.ConfirmedLost += l.lost.ConfirmedLost
	v.RingingLost += l.lost.RingingLost
	v.Failures = append(v.Failures, l.lost.Failures...)
	if l.more > 0 {
		v.Failures = append(v.Failures, fmt.Sprintf("load: %d more failed", l.more))
	}
	l.lost, l.more = Verdict{}, 0
}

// LoadFailures lists what failed of the load since the last verdict.
func (c *Crowd) LoadFailures() []string {
	var v Verdict
	c.load.charge(&v)
	return v.Failures
}

// Done is what the load came to so far.
func (c *Crowd) Done() Done {
	c.load.mu.Lock()
	defer c.load.mu.Unlock()
	return c.load.done
}

// Work keeps the load up until ctx ends, and returns when what was under way
// has ended. It runs beside the crowd's other methods.
func (c *Crowd) Work(ctx context.Context) {
	users := c.members[c.busy():]
	if len(users) < 2 {
		return
	}
	slots := make(chan struct{}, loadAtOnce)
	var wg sync.WaitGroup
	defer wg.Wait()
	pace := func(perSecond float64, count *int, do func(ctx context.Context, n int)) {
		if perSecond <= 0 {
			return
		}
		wg.Go(func() {
			tick := time.NewTicker(time.Duration(float64(time.Second) / perSecond))
			defer tick.Stop()
			for n := 0; ; n++ {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				c.load.mu.Lock()
				select {
				case slots <- struct{}{}:
					*count++
					wg.Go(func() {
						defer func() { <-slots }()
						do(context.WithoutCancel(ctx), n)
					})
				default:
					c.load.done.Skipped++
				}
				c.load.mu.Unlock()
			}
		})
	}
	pace(c.cfg.Load.Registrations, &c.load.done.Registrations, func(ctx context.Context, n int) { c.refresh(ctx, users[n%len(users)]) })
	pace(c.cfg.Load.Calls, &c.load.done.Calls, func(ctx context.Context, n int) {
		// Each user calls each other one in turn.
		from := n % len(users)
		to := (from + 1 + n/len(users)%(len(users)-1)) % len(users)
		c.shortly(ctx, users[from], users[to])
	})
}

// refresh registers a user again.
func (c *Crowd) refresh(ctx context.Context, m *member) {
	ctx, cancel := context.WithTimeout(ctx, loadWithin)
	defer cancel()
	if err := m.phones[0].Register(ctx); err != nil && !errors.Is(err, phone.ErrClosed) {
		c.load.failed(&c.load.lost.RegistrationsLost, err)
	}
}

// shortly calls a user who answers, and hangs up.
func (c *Crowd) shortly(ctx context.Context, from, to *member) {
	ctx, cancel := context.WithTimeout(ctx, loadWithin)
	defer cancel()
	r, err := from.phones[0].Call(ctx, to.aor, phone.CallOptions{Hold: loadTalk})
	switch {
	case errors.Is(err, phone.ErrClosed):
	case err != nil && r.Status != 200:
		c.load.failed(&c.load.lost.RingingLost, fmt.Errorf("call from %s to %s: %w", from.user, to.user, err))
	case r.Status != 200:
		c.load.failed(&c.load.lost.RingingLost, fmt.Errorf("call from %s to %s: answered %d %s", from.user, to.user, r.Status, r.Reason))
	case err != nil:
		c.load.failed(&c.load.lost.ConfirmedLost, fmt.Errorf("call from %s to %s: %w", from.user, to.user, err))
	}
}
