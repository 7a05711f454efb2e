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
	// before is how long the lanes work before something happens.
	before = 400 * time.Millisecond
	// watchFor is how long the lanes are watched at least, so that an outage that
	// begins late is seen.
	watchFor = 2 * time.Second
	// serveWithin is when the cluster must serve again on all lanes.
	serveWithin = 20 * time.Second
	// setUpAtOnce is how many calls are set up or changed at a time.
	setUpAtOnce = 20
	// callsEach is how many users a watcher calls at a time.
	callsEach = 3
	// endEach is of how many standing calls one is ended at each fault.
	endEach = 10
	// callWithin is how long a call to a user may take to be answered.
	callWithin = 2 * time.Second
	// reconnectWithin is how long a phone that uses TCP may take to be reached again.
	reconnectWithin = 15 * time.Second
)

// Prepare sets up the calls that a fault finds: confirmed ones and ringing ones.
func (c *Crowd) Prepare(ctx context.Context) error {
	if len(c.lanes) == 0 {
		return errors.New("prepare the calls: the lanes were not chosen")
	}
	if c.streams != nil {
		if err := c.streams.prepare(ctx); err != nil {
			return err
		}
	}
	talking := c.members[watchers:]
	rings := talking[2*c.cfg.Calls:]
	if c.confirmed == nil {
		c.confirmed = make([]*confirmed, c.cfg.Calls)
	}
	c.ringing = make([]*ringing, c.cfg.Ringing)
	errs := make([]error, c.cfg.Calls+c.cfg.Ringing)
	var wg sync.WaitGroup
	slots := make(chan struct{}, setUpAtOnce)
	for i, k := range c.confirmed {
		if k != nil {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			c.confirmed[i], errs[i] = c.call(ctx, talking[2*i], talking[2*i+1], i%2 == 1)
		})
	}
	for i := range c.ringing {
		wg.Go(func() {
			c.ringing[i], errs[c.cfg.Calls+i] = c.ring(ctx, rings[2*i], rings[2*i+1], outcomes[i%len(outcomes)])
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Rehearse lets something happen to the cluster, which Prepare was called for,
// and judges what it cost. fault returns when it has happened, or has begun to.
// Half of the ringing calls are decided at once and half when the cluster
// serves again, and all whose callee uses TCP when all phones of that one
// have registered over a connection that stands: nothing repeats an answer that was on its way over a connection that
// broke.
func (c *Crowd) Rehearse(ctx context.Context, name string, fault func(ctx context.Context) error) (Verdict, error) {
	v := Verdict{Name: name}
	lctx, stop := context.WithCancel(ctx)
	defer stop()
	var lanes sync.WaitGroup
	defer lanes.Wait()
	defer stop()
	for _, l := range c.lanes {
		l.mu.Lock()
		l.arrived, l.stall = nil, 0
		l.mu.Unlock()
		lanes.Go(func() { l.run(lctx, c.pace(), c.probeTimeout()) })
	}
	if err := c.flow(ctx, time.Now(), before); err != nil {
		return v, fmt.Errorf("before the fault: %w", err)
	}
	began := time.Now()
	streams := c.watchStreams(ctx)
	defer streams.close()
	if err := fault(ctx); err != nil {
		return v, fmt.Errorf("%s: %w", name, err)
	}
	happened := time.Now()
	close(streams.happened)
	for i, k := range c.ringing {
		if !k.late(i) {
			k.decide()
		}
	}
	if err := c.flow(ctx, happened, watchFor); err != nil {
		if ctx.Err() != nil {
			return v, err
		}
		v.Failures = append(v.Failures, err.Error())
	}
	end := time.Now()
	close(streams.served)
	stop()
	lanes.Wait()
	for _, l := range c.lanes {
		v.Outage, v.Stall = max(v.Outage, l.longest(began, end)), max(v.Stall, l.stall)
	}
	var late sync.WaitGroup
	for i, k := range c.ringing {
		if k.late(i) {
			late.Go(func() {
				_ = c.reconnect(ctx, k.to) // judged below
				k.decide()
			})
		}
	}
	late.Wait()
	c.judge(ctx, &v)
	v.Streams = streams.wait()
	c.load.charge(&v)
	return v, ctx.Err()
}

// flow waits until messages arrive on all lanes, and for a time at least.
func (c *Crowd) flow(ctx context.Context, from time.Time, least time.Duration) error {
	tick := time.NewTicker(c.pace())
	defer tick.Stop()
	for {
		var dead *lane
		for _, l := range c.lanes {
			if l.since(from, c.probeTimeout()) < steady {
				dead = l
			}
		}
		took := time.Since(from)
		if dead == nil && took >= least {
			return nil
		}
		if dead != nil && took > c.timeout(serveWithin) {
			return fmt.Errorf("messages from %s to %s do not arrive after %v; the last one: %s", dead.from.user, dead.to.user, c.timeout(serveWithin), dead.trouble())
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// judge ends all calls and calls everybody.
func (c *Crowd) judge(ctx context.Context, v *Verdict) {
	var mu sync.Mutex
	lost := func(n *int, err error) {
		if err == nil || ctx.Err() != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		*n++
		v.Failures = append(v.Failures, err.Error())
	}
	var wg sync.WaitGroup
	for _, k := range c.ringing {
		wg.Go(func() {
			lost(&v.RingingLost, k.judge(ctx, c.timeout(ringWithin)))
			c.forget(k.from, k.to)
		})
	}
	changes := make(chan struct{}, setUpAtOnce)
	for i, k := range c.confirmed {
		wg.Go(func() {
			changes <- struct{}{}
			defer func() { <-changes }()
			_, _ = c.reconnect(ctx, k.from), c.reconnect(ctx, k.to) // judged by the call
			ends := !c.cfg.Standing || i%endEach == c.judged%endEach
			err := k.judge(ctx, ends, c.timeout(stepWithin))
			lost(&v.ConfirmedLost, err)
			if err != nil || ends {
				c.confirmed[i] = nil
				c.forget(k.from, k.to)
			}
		})
	}
	slots := make(chan *member, watchers*callsEach)
	for range callsEach {
		for _, m := range c.members[:watchers] {
			slots <- m
		}
	}
	for i, m := range c.members {
		from := <-slots
		wg.Go(func() {
			defer func() { slots <- from }()
			by := from
			if i < watchers {
				by = c.members[(i+1)%watchers] // nobody calls himself
			}
			lost(&v.RegistrationsLost, c.reach(ctx, by, m))
		})
	}
	wg.Wait()
	c.ringing = nil
	c.judged++
}

// reach calls a user once, and one whose phone uses TCP until it has connected.
func (c *Crowd) reach(ctx context.Context, from, to *member) (err error) {
	until := time.Now().Add(c.timeout(reconnectWithin))
	for {
		cctx, cancel := context.WithTimeout(ctx, c.timeout(callWithin+stepWithin))
		r, rerr := from.phones[0].Call(cctx, to.aor, phone.CallOptions{Hold: time.Millisecond})
		cancel()
		switch {
		case rerr != nil:
			err = fmt.Errorf("%s cannot be called: %w", to.user, rerr)
		case r.Status != 200:
			err = fmt.Errorf("%s cannot be called: answered %d %s", to.user, r.Status, r.Reason)
		case r.Setup > callWithin && !c.cfg.AllowSlowCalls:
			err = fmt.Errorf("%s cannot be called: answered only after %v", to.user, r.Setup.Round(time.Millisecond))
		default:
			return nil
		}
		if !to.tcp || ctx.Err() != nil || time.Now().After(until) {
			return err
		}
		_ = c.reconnect(ctx, to) // judged by the next call
	}
}
