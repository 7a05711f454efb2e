package cscftest

import (
	"context"
	"errors"
	"maps"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// State, Propose, Reserve, Route, After, Bind, Unbind and Reconnected make an Engine the
// role.Host of any role.

// State is the current state.
func (e *Engine) State() *state.State { return e.c.State() }

func (c *Cluster) tellWatchers() {
	c.mu.Lock()
	engines := maps.Clone(c.engines)
	c.mu.Unlock()
	for _, e := range engines {
		if w, ok := e.user.(role.StateWatcher); ok {
			w.StateChanged()
		}
	}
}

// Propose applies a command on a goroutine of its own, after the engine's earlier ones.
func (e *Engine) Propose(cmd state.Command, done func(state.Result, error)) {
	ended := make(chan struct{})
	earlier := e.proposed.Swap(&ended)
	go func() {
		defer close(ended)
		e.c.mu.Lock()
		err, gate := e.c.propose, e.c.gate
		e.c.mu.Unlock()
		if gate != nil {
			<-gate
		}
		if earlier != nil {
			<-*earlier
		}
		if err != nil {
			done(state.Result{}, err)
			return
		}
		if e.dead.Load() {
			return
		}
		r := e.c.apply(cmd)
		if !e.dead.Load() {
			done(r, r.Check())
		}
	}()
}

// Reserve chooses by min-user and holds the place for 40 s, but does not count
// it.
func (e *Engine) Reserve(kind state.Kind, user string, done func(state.GroupID, error)) {
	go func() {
		if g, ok := e.c.reserve(kind, user); ok {
			done(g, nil)
		} else {
			done(0, &state.Error{Code: state.NoWorker})
		}
	}()
}

func (c *Cluster) reserve(kind state.Kind, user string) (state.GroupID, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g, ok := c.state.Settled(kind, user); ok {
		return g, true
	}
	key := string(kind) + " " + user
	if r := c.reserved[key]; time.Now().Before(r.until) {
		return r.group, true
	}
	g, ok := c.state.MinUser(kind, nil)
	if ok {
		c.reserved[key] = bound{g, time.Now().Add(40 * time.Second)}
	}
	return g, ok
}

// Contacts asks the role of another group.
func (e *Engine) Contacts(group state.GroupID, impi string, done func([]byte, error)) {
	go func() {
		e.c.mu.Lock()
		from := e.c.engines[group]
		e.c.mu.Unlock()
		if from == nil || from.dead.Load() {
			done(nil, errors.New("the group has no service"))
			return
		}
		done(from.user.(interface {
			Contacts(impi string) ([]byte, error)
		}).Contacts(impi))
	}()
}

// Route goes by the message's token, else to the first group of the kind.
func (e *Engine) Route(kind state.Kind, m *sipmsg.Message) (transaction.Peer, error) {
	g, err := e.c.pick(kind, m, e.node)
	if err != nil {
		return transaction.Peer{}, err
	}
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	target := e.c.engines[g]
	if target == nil || e.c.unrouted[g] {
		return transaction.Peer{}, &state.Error{Code: state.NotFound, Text: "group is not served"}
	}
	return transaction.Peer{Group: g, InProcess: target.node == e.node}, nil
}

// Do implements role.Env.Do.
func (e *Engine) Do(callID string, fn func(*transaction.Layer, error)) {
	q := e.queues[shardOf(callID)]
	q.whileAlive(func() { fn(q.layer, nil) })
}

// Query implements role.Env.Query.
func (e *Engine) Query(ctx context.Context, g state.GroupID, query []byte) ([]byte, error) {
	e.c.mu.Lock()
	to := e.c.engines[g]
	e.c.mu.Unlock()
	if to != nil && !to.dead.Load() && !e.dead.Load() {
		if r, ok := to.user.(role.Responder); ok {
			return r.Queries().Respond(ctx, query)
		}
	}
	return nil, role.ErrNotServing
}

// After is time.AfterFunc.
func (e *Engine) After(d time.Duration, fn func()) (stop func()) {
	t := time.AfterFunc(d, func() {
		if !e.dead.Load() {
			fn()
		}
	})
	return func() { t.Stop() }
}

// Bind notes the flow.
func (e *Engine) Bind(flow sipmsg.Flow, until time.Time) {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	if e.dead.Load() {
		return
	}
	e.c.flows[flow] = bound{e.Group, until}
}

// Unbind forgets it.
func (e *Engine) Unbind(flow sipmsg.Flow) {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	if !e.dead.Load() {
		delete(e.c.flows, flow)
	}
}

// Reconnected tells the engine's layers that a phone may be elsewhere now.
func (e *Engine) Reconnected(was sipmsg.Flow) {
	if e.dead.Load() {
		return
	}
	for _, q := range e.queues {
		q.whileAlive(func() { q.layer.Reached(transaction.Peer{Flow: was}) })
	}
}
