package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

const watchPeriod = time.Second

// guard has a leader commit an empty batch each second, which shows a copy of the state that
// has fallen behind, and a disk that fails. A log that is short of room or slow is spared that.
func (c *Controller) guard() {
	empty, err := state.EncodeBatch(nil)
	if err != nil {
		c.log.Error("the commit watchdog is off", "err", err)
		return
	}
	tick := time.NewTicker(c.cfg.watchPeriod)
	defer tick.Stop()
	attempt := make(chan struct{}, 1) // at most one under way
	for {
		select {
		case <-tick.C:
			if c.raft.State() != raft.Leader || c.Strained() || c.Space().syncTime >= fitness.SlowSync {
				continue
			}
			select {
			case attempt <- struct{}{}:
				go func() {
					defer func() { <-attempt }()
					// Its answer is not waited for: raft may never answer.
					c.raft.Apply(empty, c.cfg.watchPeriod)
				}()
			default:
			}
		case <-c.ctx.Done():
			return
		}
	}
}
