package crowd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
)

// Settle makes the phones that use TCP register again, over the connection
// that they have now or have to make: between two faults nobody is to be on the
// way to a node that has just given its address back.
func (c *Crowd) Settle(ctx context.Context) error {
	return c.each(func(m *member) error { return c.reconnect(ctx, m) })
}

// answerIn is how long a user's phone that uses TCP waits for an answer before it
// takes its connection for dead: one to a machine that stands still does not
// break, and keep-alives find that out after minutes only.
const answerIn = 3 * time.Second

// reconnect makes a user's phones that use TCP register, over another connection
// if there is no answer over the one that they have.
func (c *Crowd) reconnect(ctx context.Context, m *member) (err error) {
	if !m.tcp {
		return nil
	}
	for _, p := range m.phones {
		err = errors.Join(err, c.revive(ctx, p))
	}
	return err
}

// revive is reconnect for one phone.
func (c *Crowd) revive(ctx context.Context, p *phone.Phone) error {
	soon, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	if err := p.Register(soon); err == nil || ctx.Err() != nil {
		return err
	}
	p.Reconnect()
	ctx, cancel = context.WithTimeout(ctx, c.timeout(registerWithin))
	defer cancel()
	return p.Register(ctx)
}

// Whole says what is missing until every group of a cluster has a server and a
// standby that could take over; nil if nothing is.
func Whole(workers []api.Worker) error {
	for _, w := range workers {
		switch {
		case !w.Connected:
			return fmt.Errorf("worker %s is down", w.ID)
		case w.Serving == "":
			return fmt.Errorf("the group of %s has no service", w.ID)
		case w.Standby == "":
			return fmt.Errorf("the group of %s has no standby", w.ID)
		case !w.Synced:
			return fmt.Errorf("standby %s of the group of %s is not in sync yet", w.Standby, w.ID)
		}
	}
	return nil
}

// WaitWhole waits until a cluster is Whole; the error says what is missing.
func WaitWhole(ctx context.Context, c *api.Client) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		workers, err := c.Workers(ctx)
		if err == nil {
			err = Whole(workers)
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster has not recovered: %w", err)
		case <-tick.C:
		}
	}
}
