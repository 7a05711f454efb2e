package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

const (
	watchPeriod = time.Second
	stallTime   = 3 * time.Second
	diskTime    = 1500 * time.Millisecond // longer than a write to a busy disk takes
)

// progress judges whether a leader commits. It holds no clock.
type progress struct {
	limit time.Duration
	since time.Time // when the leader last got on, or was not the leader
	last  time.Time // when it was looked at
	index uint64
}

// stalled takes an observation and reports whether this member has led for
// limit without committing anything. A look that comes late, after a freeze of
// the whole process say, begins the time again: it proves nothing about the disk.
func (p *progress) stalled(now time.Time, leads bool, commit uint64) bool {
	late := now.Sub(p.last) > p.limit/2
	p.last = now
	if !leads || commit != p.index || late {
		p.since, p.index = now, commit
		return false
	}
	return now.Sub(p.since) >= p.limit
}

// guard commits an empty batch each second and ends a leader that cannot: with
// its disk hanging it would still send heartbeats, so nobody would replace it.
func (c *Controller) guard() {
	empty, err := state.EncodeBatch(nil)
	if err != nil {
		c.log.Error("the commit watchdog is off", "err", err)
		return
	}
	tick := time.NewTicker(c.cfg.watchPeriod)
	defer tick.Stop()
	p := progress{limit: c.cfg.stallTime}
	attempt := make(chan struct{}, 1) // at most one under way
	for {
		select {
		case now := <-tick.C:
			full, _ := c.shortage() // then the log has no room to spare, and no other leader would do better
			leads := c.raft.State() == raft.Leader && full == ""
			if p.stalled(now, leads, c.raft.CommitIndex()) {
				c.stall("leader cannot commit; its disk may be stalled", "for", now.Sub(p.since))
				return
			}
			if !leads {
				continue
			}
			select {
			case attempt <- struct{}{}:
				go func() {
					defer func() { <-attempt }()
					// Its answer is not waited for: the index tells, and raft may never answer.
					c.raft.Apply(empty, c.cfg.watchPeriod)
				}()
			default:
			}
		case <-c.ctx.Done():
			return
		}
	}
}
