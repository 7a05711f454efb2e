package scale

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"bellwether/ha"
)

// wire carries the messages of a pair from one store to the other. What comes too
// fast is lost, as on a network.
type wire struct {
	from  string
	to    atomic.Pointer[ha.Replicated]
	queue chan []byte
}

func newWire(from string) *wire { return &wire{from: from, queue: make(chan []byte, 64)} }

func (w *wire) send(_ string, msg []byte) bool {
	if w.to.Load() == nil {
		return false
	}
	select {
	case w.queue <- append([]byte(nil), msg...):
		return true
	default:
		return false
	}
}

// carry delivers until stop.
func (w *wire) carry(stop <-chan struct{}) {
	for {
		select {
		case msg := <-w.queue:
			w.to.Load().Receive(w.from, msg)
		case <-stop:
			return
		}
	}
}

// join gives the cluster's store a partner without any records, and returns it
// when it has all, and how long that took.
func (c *cluster) join(ctx context.Context, dir string) (*ha.Replicated, time.Duration, error) {
	back := newWire(partner)
	standby, err := openStore(dir, partner, back.send)
	if err != nil {
		return nil, 0, fmt.Errorf("open the partner's store: %w", err)
	}
	back.to.Store(c.store)
	c.wire.to.Store(standby)
	c.done.Go(func() { back.carry(c.stop) })
	c.done.Go(func() { c.wire.carry(c.stop) })
	begin := time.Now()
	standby.SetGroups(c.roles(ha.Standby, self))
	c.store.SetGroups(c.roles(ha.Serving, partner))
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for slices.ContainsFunc(c.store.Status(), func(g ha.GroupStatus) bool { return g.Checked.IsZero() }) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, 0, errors.Join(ctx.Err(), standby.Close())
		}
	}
	return standby, time.Since(begin), nil
}
