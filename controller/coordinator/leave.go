package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/consensus"
)

const (
	leaveAgain    = 20 * time.Millisecond
	leaveNoLeader = time.Second // without a leader there is nobody to hand anything over
)

type leaveRequest struct {
	Instance uint64 `cbor:"1,keyasint"` // of the front process
}

// leaver is a node that is about to stop, until another front process of it is
// heard.
type leaver struct {
	instance uint64
	since    time.Duration
}

// leave has the groups and addresses of this node moved to others, as planned,
// before the node stops. It returns when nothing more can be moved, or when ctx
// ends; an error says why something may be left. Alone in its cluster a node
// leaves nothing to anybody.
func (o *Coordinator) leave(ctx context.Context) error {
	others := false
	for n := range o.ctl.State().Nodes() {
		others = others || n.Name != o.node
	}
	if !others {
		return nil
	}
	began := o.now()
	for {
		err := o.leaveHere(ctx, o.node, o.instance)
		if errors.Is(err, consensus.ErrNoLeader) {
			err = o.ctl.AskLeader(ctx, leavePath, leaveRequest{Instance: o.instance}, &struct{}{})
		}
		if err == nil {
			return o.handOverVote(ctx)
		}
		_, led := o.ctl.Leader()
		if ctx.Err() != nil || !led && o.now()-began > leaveNoLeader {
			return fmt.Errorf("hand over before shutdown: %w", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(leaveAgain):
		}
	}
}

// handOverVote leaves the other nodes a quorum, unless they are down or stop, too.
func (o *Coordinator) handOverVote(ctx context.Context) error {
	for node := range o.ctl.Members() {
		if node != o.node && o.leaves(node) {
			return nil
		}
	}
	if err := o.ctl.HandOverVote(ctx, o.node); !errors.Is(err, consensus.ErrNoSuccessor) {
		return err
	}
	return nil
}

// leaveHere is leave of any node; without an error only if this controller leads.
func (o *Coordinator) leaveHere(ctx context.Context, node string, instance uint64) error {
	tick := time.NewTicker(leaveAgain)
	defer tick.Stop()
	for {
		now := o.now()
		o.mu.Lock()
		r := o.reign
		left := false
		if r != nil {
			if l, ok := r.leaving[node]; !ok || l.instance != instance {
				r.leaving[node] = leaver{instance, now}
			}
			left = r.machine.Left(o.view(r, now), node)
		}
		o.mu.Unlock()
		switch {
		case r == nil:
			return consensus.ErrNoLeader
		case left:
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
