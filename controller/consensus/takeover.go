package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// A takeover is Recover for the running survivor of two nodes. It begins a new history, and
// fences the other node until that one has rejoined with an empty log.

// TakeOver makes this member the only voter of a cluster of two that has no leader, with
// cmds as its first entry. What is in its log counts as committed. TakeOver does not wait for
// the election. A refusal is a *state.Error. It must not be called concurrently.
func (c *Controller) TakeOver(cmds []state.Command) error {
	batch, err := state.EncodeBatch(cmds)
	if err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	peer, err := c.checkTakeover()
	if err != nil {
		return &state.Error{Code: state.Conflict, Text: err.Error()}
	}
	// The history comes first: a member that dies after that has no vote yet, and can take over again.
	h := max(newHistory(), c.history()+1)
	if err := c.editOwner(func(o *owner) { o.History, o.Fenced = h, peer }); err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	c.founding.fenced.Store(&peer)
	c.founding.history.Store(int64(h))
	c.comparisons.with(peer, func(p *comparison) { p.found, p.told = false, false }) // the fence takes their place
	c.door.open(h.protocol())
	c.trans.CloseStreams()
	offer(c.fencing, struct{}{})
	if err = c.appendAlone(batch); err == nil {
		err = c.endAsking()
	}
	if err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	return nil
}

func (c *Controller) checkTakeover() (string, error) {
	peer, ok := membership.Peer(c.known.Get(), c.cfg.Node)
	own, err := readOwner(c.cfg.DataDir)
	switch {
	case err != nil:
		return "", err
	case !ok:
		return "", fmt.Errorf("the cluster has %d nodes, not two", c.size())
	case own.CatchingUp || !c.founding.took.Load():
		return "", fmt.Errorf("node %s has not received the whole cluster state", c.cfg.Node)
	// After an interrupted takeover, the other node may have set its log aside already.
	case slices.ContainsFunc(c.round(c.says()), func(a foundingMsg) bool { return a.Begun || !c.Fenced(a.Node) }):
		return "", fmt.Errorf("node %s is up", peer.Name)
	}
	if leader, led := c.Leader(); led {
		return "", fmt.Errorf("the cluster has a quorum, and %s is the leader", leader)
	}
	return peer.Name, nil
}

// appendAlone appends a batch, and a configuration of this member alone. hashicorp/raft forces
// a configuration only while it is stopped, so both arrive as from a leader of the next term.
func (c *Controller) appendAlone(batch []byte) error {
	self := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(c.cfg.Node), Address: c.trans.LocalAddr()}
	term, last := c.raft.CurrentTerm()+1, c.raft.LastIndex()
	var reply raft.AppendEntriesResponse
	err := c.trans.AppendEntries(self.ID, self.Address, &raft.AppendEntriesRequest{
		ProtocolVersion: raft.ProtocolVersionMax, Term: term,
		Entries: []*raft.Log{
			{Index: last + 1, Term: term, Type: raft.LogCommand, Data: batch},
			{Index: last + 2, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{self}})},
		},
	}, &reply)
	if err == nil && !reply.Success {
		err = errors.New("the log has refused the new configuration")
	}
	return err
}

// AwaitLead returns when this member leads, and has applied its whole log.
func (c *Controller) AwaitLead(ctx context.Context) error {
	return c.retry(ctx, func(ctx context.Context, _ string) error { return c.Verify(ctx) })
}

// LoggedState returns the state with all entries of the log, committed or not. After a
// restart without a leader, State has only the last snapshot.
func (c *Controller) LoggedState() (*state.State, error) {
	// Entries that change no state may follow its index, and may be compacted.
	st, logs := c.State(), summed{c.store}
	for i, last := st.Index()+1, c.raft.LastIndex(); i <= last; i++ {
		var entry raft.Log
		switch err := logs.GetLog(i, &entry); {
		case errors.Is(err, raft.ErrLogNotFound):
		case err != nil:
			return nil, fmt.Errorf("read the log: %w", err)
		case entry.Type == raft.LogCommand:
			step, _ := st.ApplyBatch(i, entry.Data) // Raft skips a bad entry, too
			st = step.State
		}
	}
	return st, nil
}

// Fenced reports whether this member has taken over from a node that has not rejoined yet.
// Such a node must get no link: its state and its records are of another history.
func (c *Controller) Fenced(node string) bool { return node != "" && c.fenced() == node }

// Fenced reports whether a node must get no link from the owner of a data directory, because it
// has not rejoined since a takeover, a restore or a recovery.
func Fenced(dir, node string) bool {
	own, err := readOwner(dir)
	return err == nil && (own.Fenced == node || slices.Contains(own.Outdated, node))
}

func (c *Controller) fenced() string { return *cmp.Or(c.founding.fenced.Load(), new(string)) }

// keepFence tells a fenced node of the takeover, until it has rejoined or is removed.
func (c *Controller) keepFence() {
	for {
		var again <-chan time.Time
		if node := c.fenced(); node != "" {
			_, led := c.Leader()
			if _, listed := c.Members()[node]; !led || !listed && c.known.Has(node) {
				c.round(c.says())
			} else if err := c.editOwner(func(o *owner) { o.Fenced = "" }); err != nil {
				c.log.Error("end the fencing of a node", "member", node, "err", err)
			} else {
				c.founding.fenced.Store(nil)
			}
			again = time.After(askAtMost)
		}
		select {
		case <-c.ctx.Done():
			return
		case <-c.fencing:
		case <-again:
		}
	}
}

// supersedes reports whether a member has taken over from another. Of two takeovers the later counts.
func (m foundingMsg) supersedes(other foundingMsg) bool {
	return m.Fenced == other.Node && other.Begun && m.History > other.History
}

// meet ends this member if it has to yield to a rival, and reports that.
func (c *Controller) meet(own, rival foundingMsg) bool {
	why := yields(own, rival)
	if why == nil {
		return false
	}
	if rival.supersedes(own) {
		if err := c.editOwner(func(o *owner) { o.SupersededBy = rival.Node }); err != nil {
			why = fmt.Errorf("%w; before that, repair the disk and start the node once more (%w)", why, err)
		}
	}
	c.oust(why)
	return true
}

// Superseded returns an ErrOtherHistory if the node of a data directory has heard that another
// has taken over. Such a node does not start.
func Superseded(dir string) error {
	if own, err := readOwner(dir); err == nil && own.SupersededBy != "" {
		return takenOver(own.SupersededBy)
	}
	return nil
}

func takenOver(by string) error {
	return fmt.Errorf("%w: node %s has taken over, so this node's data is outdated; run 'bellwether recover' here", ErrOtherHistory, by)
}

func (c *Controller) editOwner(edit func(*owner)) error {
	c.elections.Lock() // as for the other edit of a running member
	defer c.elections.Unlock()
	return editOwner(c.cfg.DataDir, edit)
}
