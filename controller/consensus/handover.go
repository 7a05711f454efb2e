package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"bellwether/controller/failover/membership"
)

const handOverPath = "/v1/handover"

// ErrNoSuccessor means that no other node is up to take a vote.
var ErrNoSuccessor = errors.New("no other node is up")

type handOverRequest struct {
	Node string `cbor:"n"`
}

type handOverReply struct {
	Done      bool   `cbor:"d"`
	Successor string `cbor:"s"`
}

// stopping is a request to hand over a vote. It expires unless it is repeated.
type stopping struct {
	node  string
	until time.Time
}

// HandOverVote returns when the quorum no longer needs a node that is the only voter, or one
// of two. Any member can be asked. In a larger cluster it does nothing.
func (c *Controller) HandOverVote(ctx context.Context, node string) error {
	if !membership.MustHandOver(c.State(), c.Members(), node) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	var successor string // a new leader has not heard the others yet
	err := c.retry(ctx, func(ctx context.Context, leader string) (err error) {
		var reply handOverReply
		if leader == c.cfg.Node {
			reply, err = c.handOverHere(node)
		} else {
			err = c.AskLeader(ctx, handOverPath, handOverRequest{node}, &reply)
		}
		if reply.Successor != "" {
			successor = reply.Successor
		}
		if err == nil && !reply.Done && successor != "" {
			err = fmt.Errorf("node %s has not taken the vote yet", successor)
		}
		return err
	})
	if err == nil && successor == "" {
		err = ErrNoSuccessor
	}
	if err != nil {
		return fmt.Errorf("hand over the vote of %s: %w", node, err)
	}
	return nil
}

func (c *Controller) answerHandOver(w http.ResponseWriter, r *http.Request) {
	var req handOverRequest
	if read(w, r, &req) {
		reply, err := c.handOverHere(req.Node)
		answer(w, reply, err)
	}
}

// handOverHere has reconcile take the next step.
func (c *Controller) handOverHere(node string) (handOverReply, error) {
	defer c.reconciler.lock()()
	if !c.leader.serving.Load() {
		return handOverReply{}, errNotServing
	}
	if !membership.MustHandOver(c.State(), c.Members(), node) {
		return handOverReply{Done: true, Successor: c.cfg.Node}, nil
	}
	c.reconciler.stopping = stopping{node, time.Now().Add(reconcileEvery)}
	offer(c.reconciler.wake, struct{}{})
	return handOverReply{Successor: c.view(c.State(), Leadership{Elected: time.Now()}).Successor(node)}, nil
}
