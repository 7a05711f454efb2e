package consensus

import (
	"context"
	"slices"

	"bellwether/controller/state"
)

// mergedBatch is one node's part of a log entry.
type mergedBatch struct {
	data     []byte
	commands int
	reply    proposeReply
	err      error
	done     chan struct{}
}

// mergeable reports whether a batch holds the assignments of several registrations, and leaves
// room in its log entry for the other members. Failovers and lone registrations do not wait.
func mergeable(data []byte, cmds []state.Command, members int) bool {
	return members > 1 && len(cmds) > 2 && len(cmds) <= state.MaxBatch/members && len(data) < state.MaxBatchSize/members &&
		!slices.ContainsFunc(cmds, func(c state.Command) bool { return c.Assign == nil && c.Unassign == nil })
}

// proposeMerged is proposeHere with one log entry for the mergeable batches of all nodes, since
// an entry costs every controller two disk syncs. cmds is data, decoded.
func (c *Controller) proposeMerged(ctx context.Context, data []byte, cmds []state.Command) (proposeReply, error) {
	if !mergeable(data, cmds, c.size()) {
		return c.proposeHere(ctx, data)
	}
	own := &mergedBatch{data: data, commands: len(cmds), done: make(chan struct{})}
	if all := c.merging.await(own, c.size()); all != nil {
		c.commitMerged(ctx, all) // if ctx ends, the other nodes try again
	}
	select {
	case <-own.done:
		return own.reply, own.err
	case <-ctx.Done():
		return proposeReply{}, ctx.Err()
	}
}

func (c *Controller) commitMerged(ctx context.Context, all []*mergedBatch) {
	var batches [][]byte
	for _, b := range all {
		batches = append(batches, b.data)
	}
	var reply proposeReply
	data, err := state.MergeBatches(batches)
	if err == nil {
		reply, err = c.proposeHere(ctx, data)
	}
	for _, b := range all {
		if b.err = err; err == nil {
			b.reply = proposeReply{Index: reply.Index, Results: reply.Results[:b.commands:b.commands]}
			reply.Results = reply.Results[b.commands:]
		}
		close(b.done)
	}
}
