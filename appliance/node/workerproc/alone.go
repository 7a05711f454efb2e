package workerproc

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/ha/lease"
)

// lonely are the groups that an operator lets be served alone. The zero value has
// none.
type lonely struct {
	mu      sync.Mutex
	until   map[uint32]time.Duration      // on the clock of leases
	waiting map[uint32]context.CancelFunc // proposals that a standby is out, which need a majority
}

// extend notes until when a group may be served alone. Whoever waits for a
// majority to take its standby out waits in vain.
func (l *lonely) extend(group uint32, until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = map[uint32]time.Duration{}
	}
	l.until[group] = until
	if cancel := l.waiting[group]; cancel != nil {
		cancel()
	}
}

func (l *lonely) end(group uint32) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until[group]
}

// waits notes how to end a proposal that a group's standby is out; nil: it ended.
func (l *lonely) waits(group uint32, cancel context.CancelFunc) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting == nil {
		l.waiting = map[uint32]context.CancelFunc{}
	}
	if l.waiting[group] = cancel; cancel == nil {
		delete(l.waiting, group)
	}
}

// goAlone takes an operator's word that what some workers serve may be served on
// for a while without the controllers and without a standby. While controllers
// grant leases it counts for nothing.
func (p *Process) goAlone(workers []string) {
	if !p.alone() {
		return
	}
	now := p.clock()
	st := p.State()
	extended := false
	for id, e := range *p.engines.Load() {
		g, ok := st.Group(id)
		if !ok || g.Epoch != e.epoch.Load() || g.Serving != e.workerID || !slices.Contains(workers, e.workerID) {
			continue
		}
		p.lonely.extend(id, now+lease.Length)
		p.lease.Extended(id, now, lease.Length)
		extended = true
	}
	if extended {
		p.tellLease(now+lease.Length, true)
	}
}

// isLonely reports whether an operator lets a group be served alone just now, so
// that nothing waits for a standby, nor for a majority that would take it out.
func (p *Process) isLonely(group uint32) bool {
	return p.clock() < p.lonely.end(group) && p.alone()
}
