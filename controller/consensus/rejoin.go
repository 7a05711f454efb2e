package consensus

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
)

// answerRejoin takes a member's vote, if it has one, and lets it in without.
func (c *Controller) answerRejoin(w http.ResponseWriter, r *http.Request) {
	var req rejoinRequest
	if !read(w, r, &req) {
		return
	}
	node := PeerNode(r)
	if !req.Reconfigured && !c.reconfigured() && !slices.Equal(req.Members, c.members()) {
		http.Error(w, differs(c.cfg.Node, c.members(), foundingMsg{Node: node, Members: req.Members}).Text, http.StatusConflict)
		return
	}
	if err := c.checkRejoin(r.Context(), node); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	answer(w, struct{}{}, c.readmit(r.Context(), node))
}

// readmit makes a member a follower without a vote. That it had one, and on
// what, is forgotten with its log.
func (c *Controller) readmit(ctx context.Context, node string) error {
	defer c.reconciler.lock()()
	if !c.leader.serving.Load() {
		return errNotServing
	}
	m, ok := c.membershipOf(c.State()).Member(node)
	if !ok || node == c.cfg.Node {
		return fmt.Errorf("node %s is not one of the other controllers", node)
	}
	if _, listed := c.Members()[node]; listed {
		// Taken out and in again, it is also asked at once, however long it was away.
		if err := c.configure(ctx, membership.RemoveServer, node); err != nil {
			return fmt.Errorf("demote controller %s to non-voter: %w", node, err)
		}
	}
	c.strikeOff(func(outdated string) bool { return outdated == node }) // awaitOutdated repeats it after a failure
	if err := await(ctx, c.raft.AddNonvoter(raft.ServerID(node), raft.ServerAddress(m.Addr), 0, attemptTimeout)); err != nil {
		return fmt.Errorf("add controller %s: %w", node, err)
	}
	c.log.Info("added a controller with an empty log as non-voter until it catches up", "controller", node)
	return nil
}

// suffrage is how a member stands in the newest configuration of the log.
func (c *Controller) suffrage(ctx context.Context, node string) (s raft.ServerSuffrage, listed bool, err error) {
	f := c.raft.GetConfiguration()
	if err := await(ctx, f); err != nil {
		return 0, false, err
	}
	for _, srv := range f.Configuration().Servers {
		if srv.ID == raft.ServerID(node) {
			return srv.Suffrage, true, nil
		}
	}
	return 0, false, nil
}

// answerVote takes the report of a non-voter that it has caught up, and names the index
// for its next report. reconcile decides on its vote.
func (c *Controller) answerVote(w http.ResponseWriter, r *http.Request) {
	var req voteRequest
	if !read(w, r, &req) {
		return
	}
	if !c.leader.serving.Load() {
		answer(w, nil, errNotServing)
		return
	}
	if req.Applied != 0 {
		unlock := c.reconciler.lock()
		if time.Since(c.reconciler.caughtUp[PeerNode(r)]) >= caughtUpFor {
			offer(c.reconciler.wake, struct{}{})
		}
		c.reconciler.caughtUp[PeerNode(r)] = time.Now()
		unlock()
	}
	answer(w, voteReply{Index: c.raft.CommitIndex()}, nil)
}

// catchUpRound is an index that a non-voter has to apply (Raft dissertation, §4.2.1).
type catchUpRound struct {
	index uint64 // 0: the leader has named none
	began time.Time
}

// seekVote begins the next round once the last one is complete. It reports whether the
// leader has accepted this member as caught up.
func (c *Controller) seekVote(round *catchUpRound) (bool, error) {
	select {
	case <-c.replayed:
	default:
		return false, nil
	}
	if c.raft.AppliedIndex() < round.index {
		return false, nil
	}
	if round.index != 0 { // the log has this member's admission
		if err := c.holdElections(false); err != nil {
			return false, err
		}
	}
	var req voteRequest
	if time.Since(round.began) < caughtUpFor {
		req.Applied = round.index
	}
	ctx, cancel := context.WithTimeout(c.ctx, attemptTimeout)
	defer cancel()
	var reply voteReply
	err := c.askLeader(ctx, req, func(ctx context.Context, leader string, body []byte) error {
		return c.call(ctx, c.client, leader, votePath, body, &reply)
	})
	*round = catchUpRound{reply.Index, time.Now()}
	return err == nil && req.Applied != 0, err
}
