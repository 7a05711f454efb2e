package bench

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
)

const (
	filling       = 400 // concurrent registrations
	fillAttempts  = 10
	restartWithin = 5 * time.Minute
)

// Restart registers o.Users phones at a single node, and then kills and starts the node for each
// round. It returns the times from each start until a MESSAGE between two of the phones has arrived.
func Restart(ctx context.Context, o Options, rounds int) (took []time.Duration, err error) {
	o.Nodes = 1
	c, g, stop, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	defer stop(&err)
	site := site{cluster: c, generator: g}
	if err := site.fill(ctx, o.Users); err != nil {
		return nil, err
	}
	for range rounds {
		c.Nodes[0].Kill()
		began := time.Now()
		if err := site.resume(ctx, o.Users); err != nil {
			return nil, err
		}
		took = append(took, time.Since(began))
	}
	return took, nil
}

// site is one node with more phones than the generator can keep in memory.
type site struct {
	cluster   *localcluster.Cluster
	generator *generator
}

func (s site) phone(number int) *phone {
	return newPhone(number, s.generator.socket.port, net.UDPAddrFromAddrPort(s.cluster.Nodes[0].P()))
}

func (s site) fill(ctx context.Context, users int) error {
	for from := 0; from < users; from += importing {
		var part []api.NewSubscriber
		for n := from; n < min(users, from+importing); n++ {
			part = append(part, s.phone(n).subscriber())
		}
		if _, err := s.cluster.Nodes[0].Admin.ImportSubscribers(ctx, part); err != nil {
			return err
		}
	}
	for from := 0; from < users; from += importing {
		if err := s.register(ctx, from, min(importing, users-from)); err != nil {
			return err
		}
	}
	return nil
}

// register registers a range of phones, and repeats the range if the node has shed some.
func (s site) register(ctx context.Context, from, number int) (err error) {
	for range fillAttempts {
		err = s.generator.complete(ctx, schedule{number: number, atOnce: filling, begin: func(n int) *operation {
			return &operation{kind: Register, phone: s.phone(from + n)}
		}})
		if err == nil {
			break
		}
	}
	return err
}

// resume starts the node, and sends a MESSAGE from the first phone to the last.
func (s site) resume(ctx context.Context, users int) error {
	ctx, cancel := context.WithTimeout(ctx, restartWithin)
	defer cancel()
	if err := s.cluster.Start(); err != nil {
		return err
	}
	// Readiness would be late by up to a second, the interval of the node's own probe.
	for {
		workers, err := s.cluster.Nodes[0].Admin.Workers(ctx)
		if len(workers) > 0 && !slices.ContainsFunc(workers, func(w api.Worker) bool { return !w.Connected }) {
			break
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(50 * time.Millisecond):
		}
	}
	return s.generator.complete(ctx, schedule{number: 1, atOnce: 1, begin: func(int) *operation {
		return &operation{kind: Message, phone: s.phone(0), peer: s.phone(users - 1)}
	}})
}
