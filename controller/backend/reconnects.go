package backend

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
)

const (
	// reconnectPause ends the wait for phones when none has come for so long: some ignore a
	// closed connection until their next refresh.
	reconnectPause   = 4 * time.Second
	reconnectTimeout = 20 * time.Second
	reconnectPoll    = 200 * time.Millisecond
)

// connectedPhones counts the registered phones with a connection to the service addresses of some nodes.
func (s *Backend) connectedPhones(ctx context.Context, nodes []string) (n int) {
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	for _, node := range nodes {
		n += s.countAtFronts(ctx, rpc.ConnectedPhones, node, s.cfg.Front.ConnectedPhones)
	}
	return n
}

// awaitReconnects counts the phones that are back after a plan has reset their connections.
func (s *Backend) awaitReconnects(ctx context.Context, e api.Effects) *api.Reconnects {
	r := &api.Reconnects{Phones: e.Reconnect}
	began := time.Now()
	for last := began; r.Back < r.Phones && time.Since(last) < reconnectPause && time.Since(began) < reconnectTimeout && ctx.Err() == nil; {
		time.Sleep(reconnectPoll) // at first, until the old holder has let go
		n := min(s.connectedPhones(ctx, e.Addresses), r.Phones)
		if n != r.Back {
			r.Back, last = n, time.Now()
		}
	}
	r.AfterMS = time.Since(began).Milliseconds()
	return r
}
