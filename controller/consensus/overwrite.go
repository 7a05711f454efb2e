package consensus

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// The refusals of screen.
var (
	errAsking    = errors.New("this member is still comparing its log")
	errOverwrite = errors.New("the request would replace a committed entry")
)

// screen returns why a request of another member must not reach Raft, or nil. It is called
// with c.screening held.
func (c *Controller) screen(rpc raft.RPC) error {
	switch request := rpc.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		if c.elections.asking.Load() {
			return errAsking
		}
	case *raft.AppendEntriesRequest:
		if c.overwrites(request) {
			c.noteDifference(string(request.ID))
			return errOverwrite
		}
	case *raft.InstallSnapshotRequest:
		if err := c.screenSnapshot(string(request.ID)); err != nil {
			_, _ = io.Copy(io.Discard, rpc.Reader) // the leader reads the response only after that
			return err
		}
	}
	return nil
}

// overwrites reports whether a request has another entry at an index that is committed here.
// No leader sends that unless voters have lost a part of their logs.
func (c *Controller) overwrites(request *raft.AppendEntriesRequest) bool {
	if len(request.Entries) == 0 {
		return false
	}
	committed := c.committed().Position.Index // before the term, which is then at least that of the commit
	if request.Term < c.raft.CurrentTerm() {
		return false // Raft refuses it
	}
	for _, entry := range request.Entries {
		if entry.Index <= committed && c.hasOther(entry) {
			return true
		}
	}
	return false
}

// hasOther reports whether the log has another entry at the same index. The term alone does not
// tell: a leader that has gone back to a snapshot leads in a term for the second time.
func (c *Controller) hasOther(entry *raft.Log) bool {
	var own raft.Log
	return c.disk.GetLog(entry.Index, &own) == nil && (own.Term != entry.Term || !own.AppendedAt.Equal(entry.AppendedAt))
}

// screenSnapshot compares the states first, since a snapshot does not show the entries that it replaces.
func (c *Controller) screenSnapshot(leader string) error {
	if c.committed().Position.Index == 0 {
		return nil
	}
	if _, err := c.compareWith(c.ctx, leader, false); err != nil && !errors.Is(err, ErrNoSuchPath) {
		return err
	}
	if c.comparisons.differs(leader) {
		return errOverwrite
	}
	return nil
}
