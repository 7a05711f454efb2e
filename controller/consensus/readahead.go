package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

// Raft learns of a commit, and of a new leader, only between its writes, and a lease counts
// only with a state as new as the leader's. So a member whose disk lags reads what is committed
// from the leader, ahead of its own log. That acknowledges nothing: votes, snapshots and the
// quorum know only the log.

const (
	committedPath = "/v1/committed"
	lagAfter      = 150 * time.Millisecond // of a write; well within a lease
	lagHold       = 3 * time.Second        // without such a write, until the member stops reading ahead
)

var errDiskBusy = errors.New("the log is waiting for its disk")

func (w writes) lags() bool { return w.blocked || max(w.waiting, w.took) >= lagAfter }

// readAhead follows the leader's state while the disk lags, and until the log has caught up.
func (c *Controller) readAhead() {
	select {
	case <-c.replayed: // before, the state says whether the log is complete
	case <-c.ctx.Done():
		return
	}
	for {
		select {
		case <-c.lagging:
		case <-c.ctx.Done():
			return
		}
		ctx, cancel := context.WithCancel(c.ctx)
		c.run(func() { c.followCommitted(ctx) })
		c.awaitLog()
		cancel()
	}
}

// awaitLog returns when the disk lags no more, and the log has what the state had a while ago.
func (c *Controller) awaitLog() {
	for {
		index := c.State().Index()
		select {
		case <-c.ctx.Done():
			return
		case <-c.lagging:
		case <-time.After(lagHold):
			if c.local.applied().Index() >= index {
				return
			}
		}
	}
}

func (c *Controller) followCommitted(ctx context.Context) {
	for ctx.Err() == nil {
		leader, changed := c.leader.leader()
		if leader != "" && leader != c.cfg.Node && c.Standing().Text == "" {
			attempt, cancel := context.WithCancel(ctx)
			stop := cancelOn(changed, cancel)
			_ = c.readCommitted(attempt, leader) // the next round tries again
			stop()
			cancel()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(longestPause):
		}
	}
}

// readCommitted feeds the local copy from another member's until ctx or the connection ends.
func (c *Controller) readCommitted(ctx context.Context, member string) error {
	from := c.State()
	body, err := cbor.Marshal(from.Position())
	if err != nil {
		return fmt.Errorf("encode a position: %w", err)
	}
	resp, err := c.post(ctx, c.urgent, member, committedPath, body)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // only read
	mirror, updates := state.MirrorOf(from), replyMode.NewDecoder(resp.Body)
	for {
		var u state.Update
		if err := updates.Decode(&u); err != nil {
			return fmt.Errorf("read an update: %w", err)
		}
		before := mirror.State()
		if err := mirror.Apply(u); err != nil {
			return err
		}
		c.local.runAhead(before, mirror.State(), u)
	}
}

// runAhead publishes the state after an update, unless the log has led there already.
func (r *replica) runAhead(before, after *state.State, u state.Update) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch current := r.current(); {
	case after.Index() <= current.Index():
	case u.Snapshot || before.Index() != current.Index():
		r.replace(after)
	default:
		r.push(state.Step{State: after}, u.Data)
	}
}

func (c *Controller) answerCommitted(w http.ResponseWriter, r *http.Request) {
	var at state.Position
	if !read(w, r, &at) {
		return
	}
	ctx, cancel := c.bound(r.Context())
	defer cancel()
	updates := cbor.NewEncoder(w)
	_ = c.local.follow(ctx, at, func(u state.Update) error { // it ends when the member has gone
		return errors.Join(updates.Encode(u), http.NewResponseController(w).Flush())
	})
}

// newerLeader is the sender of a heartbeat whose term this member could not store.
type newerLeader struct {
	id   raft.ServerID
	term uint64
}

// unstored returns the leader of a term that Raft does not know of yet, or nil.
func (w *leaderWatch) unstored() *newerLeader {
	if l := w.newer.Load(); l != nil && l.term > w.raft.Load().CurrentTerm() {
		return l
	}
	return nil
}

// postpones reports whether a heartbeat has a new term, and the disk is too busy to store that.
// Its sender counts as the leader all the same.
func (c *Controller) postpones(a *raft.AppendEntriesRequest) bool {
	r := c.leader.raft.Load()
	if r == nil || a.Term <= r.CurrentTerm() {
		return false
	}
	w := c.disk.writes()
	if !w.lags() && w.err == nil {
		return false
	}
	if known := c.leader.newer.Load(); known == nil || known.term < a.Term {
		c.leader.newer.Store(&newerLeader{raft.ServerID(a.ID), a.Term})
		offer(c.leader.events, raft.Observation{})
		offer(c.leader.deposed, struct{}{})
	}
	return w.blocked || w.waiting >= lagAfter
}

// forwardRequests hands Raft the requests that pass screen.
func (c *Controller) forwardRequests(from <-chan raft.RPC) {
	for {
		select {
		case rpc := <-from:
			if err := c.forward(rpc); err != nil {
				rpc.Respond(nil, err)
			}
		case <-c.ctx.Done():
			return
		}
	}
}

func (c *Controller) forward(rpc raft.RPC) error {
	if err := sendUnlessBlocked(c, c.screening, struct{}{}); err != nil {
		return err
	}
	defer func() { <-c.screening }()
	if err := c.screen(rpc); err != nil {
		return err
	}
	return sendUnlessBlocked(c, c.requests, rpc)
}

// sendUnlessBlocked gives up while the disk is blocked: each request that waits would keep a
// connection open for as long as that lasts.
func sendUnlessBlocked[T any](c *Controller, to chan<- T, v T) error {
	for {
		select {
		case to <- v:
			return nil
		case <-time.After(rewriteAfter):
			if c.Space().Blocked {
				return errDiskBusy
			}
		case <-c.ctx.Done():
			return ErrClosed
		}
	}
}
