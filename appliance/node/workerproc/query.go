package workerproc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// failoverPoll is how soon a query in progress notices that its group has failed over.
const failoverPoll = 50 * time.Millisecond

// query is the role.Sender of a worker process. It uses the first front that has a link to the
// active worker. A node that is unplugged refuses nothing, so the attempt ends with the group's epoch.
func (p *Process) query(ctx context.Context, g state.GroupID, query []byte) (reply []byte, err error) {
	m := rpc.QueryMsg{Group: g, Query: query}
	if p.engine(g) != nil {
		return p.respond(ctx, m)
	}
	ctx, cancel := context.WithTimeout(ctx, attemptWithin)
	defer cancel()
	epoch := p.epoch(g)
	watch := time.AfterFunc(failoverPoll, func() {
		for ctx.Err() == nil && p.epoch(g) == epoch {
			time.Sleep(failoverPoll)
		}
		cancel()
	})
	defer watch.Stop()
	fronts, err := p.links.fronts(), rpc.Undelivered(g, errNoFront)
	for _, f := range fronts[:min(len(fronts), nodeAttempts)] {
		reply, err = rpc.CallQuery(ctx, f.Conn, m)
		if !errors.Is(err, rpc.ErrNoProcess) {
			break
		}
	}
	return reply, err
}

// respond has the role of a group answer a query.
func (p *Process) respond(ctx context.Context, m rpc.QueryMsg) ([]byte, error) {
	e := p.engine(m.Group)
	if e == nil || !e.serving() {
		return nil, rpc.Undelivered(m.Group, role.ErrNotServing)
	}
	reply, err := e.queries.Respond(ctx, m.Query)
	if err != nil && !e.serving() { // the next worker may succeed
		err = fmt.Errorf("%v: %w", err, role.ErrNotServing)
	}
	return reply, err
}

// servedDuring returns the groups whose roles have run here all through a read.
func (p *Process) servedDuring(read func()) rpc.Served {
	before, groups := *p.engines.Load(), []state.GroupID{}
	read()
	for g, e := range before {
		if p.engine(g) == e && !e.stopped.Load() {
			groups = append(groups, g)
		}
	}
	return rpc.Served{Groups: groups}
}
