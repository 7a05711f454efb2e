package crowd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// answerWithin is shorter than T1, so that no message is sent twice.
	answerWithin = 450 * time.Millisecond
	// laneInFlight bounds the messages of a lane that wait for an answer.
	laneInFlight = 64
	// steady is how many messages in a row must arrive on a lane to say that it works.
	steady = 5
)

// lane is a phone that sends messages to another one.
type lane struct {
	from, to *member

	mu      sync.Mutex
	arrived []time.Time   // answers with 200, in order
	stall   time.Duration // the longest time between two ticks of its clock
	failed  string        // what became of the last message that did not arrive
}

// run sends messages until ctx ends, and returns when none is on its way.
func (l *lane) run(ctx context.Context, pace, timeout time.Duration) {
	tick := time.NewTicker(pace)
	defer tick.Stop()
	slots := make(chan struct{}, laneInFlight)
	var wg sync.WaitGroup
	defer wg.Wait()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := time.Now()
		l.mu.Lock()
		l.stall = max(l.stall, now.Sub(last))
		l.mu.Unlock()
		last = now
		select {
		case slots <- struct{}{}:
		default:
			continue
		}
		wg.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			status, err := l.from.phones[0].Message(ctx, l.to.aor, "probe")
			l.mu.Lock()
			defer l.mu.Unlock()
			switch {
			case err != nil:
				l.failed = err.Error()
			case status != 200:
				l.failed = fmt.Sprintf("answered %d", status)
			default:
				l.arrived = append(l.arrived, time.Now())
			}
		})
	}
}

// trouble is what became of the last message that did not arrive.
func (l *lane) trouble() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// since counts the messages that arrived after a time without a pause as long
// as broken.
func (l *lane) since(t time.Time, broken time.Duration) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := time.Now()
	for _, at := range slices.Backward(l.arrived) {
		if at.Before(t) || last.Sub(at) > broken {
			break
		}
		last = at
		n++
	}
	return n
}

// longest is the longest time between two messages that arrived, the first of
// which is not older than from, or until to.
func (l *lane) longest(from, to time.Time) (gap time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := from
	for _, at := range l.arrived {
		if at.After(from) {
			gap = max(gap, at.Sub(last))
			last = at
		}
	}
	return max(gap, to.Sub(last))
}

// probeTimeout is how long a lane's message may take. A busy machine can take longer
// than answerWithin for every one of them.
func (c *Crowd) probeTimeout() time.Duration {
	if c.cfg.AllowSlowCalls {
		return 5 * answerWithin
	}
	return answerWithin
}

// pace is the time between two messages of a lane. A large cluster is not to be
// loaded by those who measure it: more than four lanes share what four send.
func (c *Crowd) pace() time.Duration {
	if c.cfg.Pace > 0 {
		return c.cfg.Pace
	}
	return min(max(25*time.Millisecond, 25*time.Millisecond*time.Duration(len(c.lanes))/4), answerWithin/2)
}

// Cover chooses the lanes: where tells the groups that serve a user, and the
// receivers are chosen so that each group is on the way to one of them, as far
// as there are lanes.
func (c *Crowd) Cover(ctx context.Context, where func(ctx context.Context, aor string) ([]string, error)) error {
	c.lanes, c.covered = nil, map[string]bool{}
	var spare []*member
	add := func(m *member) {
		c.lanes = append(c.lanes, &lane{from: c.members[len(c.lanes)%watchers], to: m})
	}
	for _, m := range c.members[watchers:] {
		if m.tcp || len(m.phones) > 1 { // a connection that is made again takes its own time
			continue
		}
		groups, err := where(ctx, m.aor)
		if err != nil {
			return err
		}
		news := slices.ContainsFunc(groups, func(g string) bool { return !c.covered[g] })
		if !news || len(c.lanes) >= c.cfg.Lanes {
			spare = append(spare, m)
			continue
		}
		add(m)
		for _, g := range groups {
			c.covered[g] = true
		}
	}
	for len(c.lanes) < min(2, c.cfg.Lanes) && len(spare) > 0 {
		add(spare[0])
		spare = spare[1:]
	}
	if len(c.lanes) == 0 {
		return errors.New("choose message senders and recipients: there are no phones")
	}
	return nil
}

// Covers reports whether a group is on the way of a lane, so that its outage is seen.
func (c *Crowd) Covers(group string) bool { return c.covered[group] }
