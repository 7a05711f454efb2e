package backend

import (
	"context"
	"time"
)

const (
	transferAttempts = 3
	// transferPause lets the workers renew their leases, which they cannot during an attempt.
	transferPause = time.Second
)

// transferLeadership moves the leadership to a node, or to any other if to is "". Raft gives
// an attempt one election timeout, which a successor that has just taken groups over may miss.
func (s *Backend) transferLeadership(ctx context.Context, to string) error {
	c := s.cfg.Controller
	from, _ := c.Leader()
	for attempt := 1; ; attempt++ {
		err := c.TransferLeadership(ctx, to)
		if err == nil || from == "" || attempt == transferAttempts {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(transferPause):
		}
		switch leader, _ := c.Leader(); {
		case leader == from:
		case leader != "" && (to == "" || leader == to): // it has succeeded late
			return nil
		default:
			return err
		}
	}
}
