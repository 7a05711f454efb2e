package workerproc

import (
	"context"
	"fmt"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/ha"
)

const (
	lookAtStore = 250 * time.Millisecond
	// stalledAfter is for how long the disk may make nothing safe while records
	// wait for it: longer than a disk that is only busy takes.
	stalledAfter = 1500 * time.Millisecond
	leaveAgain   = 500 * time.Millisecond // after a group could not be left
	leaveWithin  = 3 * time.Second
	// deadAfter is for how long a disk may stall before it counts as failed: until
	// then this process is still a standby, and given its groups back.
	deadAfter = 10 * time.Second
)

// errStalled means that the disk has made nothing safe for deadAfter.
var errStalled = fmt.Errorf("the disk has completed no sync for %v", deadAfter)

// stall watches whether a journal makes records safe.
type stall struct {
	durable uint64
	since   time.Time // at which nothing more was made safe; zero: nothing waits
}

// look takes the figures of now, and reports for how long records have waited in
// vain.
func (s *stall) look(j ha.JournalStats, now time.Time) time.Duration {
	switch {
	case j.Durable >= j.Seq || j.Overflowed:
		s.since = time.Time{}
		return 0
	case s.since.IsZero() || j.Durable != s.durable:
		s.durable, s.since = j.Durable, now
	}
	return now.Sub(s.since)
}

// leave gives groups to their standbys while the disk here takes no records,
// until ctx ends: registrations would be refused here, or wait for ever, and the
// standby holds everything that was promised.
func (p *Process) leave(ctx context.Context) {
	var disk stall
	var again time.Time
	said := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.storeFailed:
		case <-cadence.After(lookAtStore):
		}
		now := time.Now()
		why := ""
		journal := p.store.Stats()
		if journal.Overflowed {
			why = "disk of the active worker is full"
		}
		waited := disk.look(journal, now)
		if waited >= stalledAfter {
			why = fmt.Sprintf("disk of the active worker stalled for %v", waited.Round(time.Millisecond))
		}
		if waited >= deadAfter {
			p.store.Abandon(errStalled)
		}
		if err := p.store.Err(); err != nil {
			why = "store of the active worker failed: " + err.Error()
		}
		p.stalled.Store(waited >= stalledAfter)
		switch {
		case why == "" && said:
			p.log.Info("store disk has recovered")
		case why != "" && !said:
			p.log.Error("store disk is unhealthy; failing over groups whose standbys are in sync", "why", why)
		}
		said = why != ""
		if why == "" || now.Before(again) {
			continue
		}
		again = now.Add(leaveAgain)
		var wg sync.WaitGroup
		for _, e := range *p.engines.Load() {
			wg.Go(func() {
				if err := p.leaveGroup(ctx, e, why); err != nil {
					p.log.Warn("hand a group over to its standby", "group", e.group.ID, "why", why, "err", err)
				}
			})
		}
		wg.Wait()
	}
}

// leaveSoon has leave look at the store.
func (p *Process) leaveSoon() {
	select {
	case p.storeFailed <- struct{}{}:
	default:
	}
}

// storeTrouble is what keeps the store from making records safe.
func (p *Process) storeTrouble() string {
	if err := p.store.Err(); err != nil {
		return err.Error()
	}
	if p.stalled.Load() {
		return "its disk has completed no sync for more than a second"
	}
	return ""
}

// leaveGroup gives one group to its standby, if that is in sync and heard. Where
// the takeover would not be committed, the group stays as it is: once given up it
// is silent until a majority of the controllers says who serves it.
func (p *Process) leaveGroup(ctx context.Context, e *engine, why string) error {
	st := p.State()
	g, _ := st.Group(e.group.ID)
	w, ok := st.Worker(g.Standby())
	if !g.Kind.Is(state.Replicated) || g.Epoch != e.epoch.Load() || !ok || !g.Synced || time.Since(p.store.Heard(w.Node)) > pathFresh {
		return nil
	}
	if w.Mode == state.Drained || p.alone() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaveWithin)
	defer cancel()
	if p.store.Stats().Overflowed && !p.canLeaveFullDisk(ctx, g.ID) {
		return nil
	}
	if _, err := p.yield(ctx, rpc.YieldMsg{Group: g.ID, Epoch: g.Epoch}); err != nil {
		return err
	}
	_, err := p.propose(ctx, state.Command{Takeover: &state.Takeover{
		Group: g.ID, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: state.Yield, Evidence: fmt.Sprintf("%.400s", why), At: time.Now().UnixMilli(),
	}})
	return err
}
