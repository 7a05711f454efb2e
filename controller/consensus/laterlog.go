package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// A member cannot tell that its disk has gone back to a snapshot. So at its start it neither votes
// nor stands for election until it has asked the others, and has taken the latest of their logs.
// To Raft that is a delayed request of the leader that wrote that log, and so always safe.

const (
	takeAttempts = 3
	takeWithin   = time.Minute
)

// logEnd is the last entry of a log, or of the snapshot that stands for it.
type logEnd struct {
	Term  uint64 `cbor:"t"`
	Index uint64 `cbor:"i"`
}

// later reports whether a log is more up to date than another (Raft paper, §5.4.1).
func (e logEnd) later(than logEnd) bool {
	return cmp.Or(cmp.Compare(e.Term, than.Term), cmp.Compare(e.Index, than.Index)) > 0
}

func (c *Controller) logEnd() logEnd {
	var last raft.Log
	if c.disk.GetLog(c.raft.LastIndex(), &last) == nil {
		return logEnd{last.Term, last.Index}
	}
	if list, _ := c.snapshots.List(); len(list) > 0 { // without one the log counts as empty
		return logEnd{list[0].Term, list[0].Index}
	}
	return logEnd{}
}

// takeLaterLog brings the log up to that of the leader or, without one, to the latest that it hears of.
func (c *Controller) takeLaterLog() {
	var target logEnd // where the leader's log ended when it last answered
	failures, until := 0, time.Now().Add(takeWithin)
	for pause := askAgain; failures < takeAttempts && time.Now().Before(until); pause = min(2*pause, askAtMost) {
		if reply, led := c.survey(); led {
			if target = reply.Last; reply.Dropped || !target.later(c.logEnd()) {
				return
			}
		} else if donor, of := c.latest(); donor == "" || c.takeLog(donor, of) {
			return
		} else {
			failures++
		}
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(pause): // a leader sends its log by itself
		}
		if target.Index > 0 && !target.later(c.logEnd()) {
			return
		}
	}
}

// takeForgottenVote takes the later log of a member which says that this one has a vote. A member
// that has gone back to before its promotion may be the only voter, and would wait for ever.
func (c *Controller) takeForgottenVote(replies map[string]copyMsg) {
	donor, of := c.latest()
	if reply := replies[donor]; reply.Votes && reply.Leader == "" && !c.Members()[c.cfg.Node] && c.HasLog() {
		c.takeLog(donor, of)
	}
}

// survey compares with the other members until all have answered, for at most roundTimeout. It asks
// again and again, since they may be starting too. It ends with the answer of a leader that this
// member can follow.
func (c *Controller) survey() (leader copyMsg, led bool) {
	ctx, cancel := context.WithTimeout(c.ctx, roundTimeout)
	defer cancel()
	others := c.others()
	leaders := make(chan *copyMsg, len(others)) // nil for any other member
	for _, node := range others {
		c.run(func() {
			reply, err := c.compareUntil(ctx, node)
			if err == nil && reply.Leader == node && c.continues(node, reply) {
				leaders <- &reply
			} else {
				leaders <- nil
			}
		})
	}
	for range others {
		if reply := <-leaders; reply != nil {
			return *reply, true
		}
	}
	return copyMsg{}, false
}

// compareUntil repeats compareWith until the member answers or ctx ends.
func (c *Controller) compareUntil(ctx context.Context, node string) (copyMsg, error) {
	for {
		reply, err := c.compareWith(ctx, node, false)
		if err == nil || errors.Is(err, ErrNoSuchPath) {
			return reply, err
		}
		select {
		case <-ctx.Done():
			return reply, err
		case <-time.After(askAgain):
		}
	}
}

// continues reports whether a node's log goes with this member's, as far as that is known.
func (c *Controller) continues(node string, msg copyMsg) bool {
	return c.known.Has(node) && msg.History == c.history() && !c.comparisons.differs(node)
}

// latest returns the member with the latest log of those that have lately asked or answered; ""
// if none is later than this member's.
func (c *Controller) latest() (donor string, of copyMsg) {
	of.Last = c.logEnd()
	for node, msg := range c.comparisons.recent(time.Now().Add(-2 * roundTimeout)) {
		if c.continues(node, msg) && msg.Last.later(of.Last) {
			donor, of = node, msg
		}
	}
	return donor, of
}

// takeLog copies a member's log up to the end that it has named, and reports whether that is done.
func (c *Controller) takeLog(donor string, of copyMsg) bool {
	ctx, cancel := context.WithTimeout(c.ctx, takeWithin)
	defer cancel()
	select { // no request of a leader comes in between
	case c.screening <- struct{}{}:
		defer func() { <-c.screening }()
	case <-ctx.Done():
		return false
	}
	// Raft refuses the term 0, once it has finished the request before.
	_ = c.inject(ctx, &raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax}, nil)
	before := c.logEnd()
	if !of.Last.later(before) {
		return true
	}
	if err := c.copyLog(ctx, donor, of); err != nil {
		c.log.Warn("take the later log of another node", "member", donor, "err", err)
		return false
	}
	c.log.Info("took the later log of another node", "member", donor, "from", before.Index, "to", c.raft.LastIndex())
	return true
}

func (c *Controller) copyLog(ctx context.Context, donor string, of copyMsg) error {
	term := max(c.raft.CurrentTerm(), of.Term)
	page, err := c.firstPage(ctx, donor)
	for err == nil && of.Last.later(c.logEnd()) {
		var last uint64
		if page.Compacted {
			last, err = c.copySnapshot(ctx, donor, term)
		} else {
			last, err = c.appendPage(ctx, donor, term, page)
		}
		if err == nil {
			page, err = c.fetchPage(ctx, donor, last)
		}
	}
	return err
}

// firstPage returns the donor's entries after this member's log or, if the two end differently,
// after its committed part.
func (c *Controller) firstPage(ctx context.Context, donor string) (logPage, error) {
	page, err := c.fetchPage(ctx, donor, c.raft.LastIndex())
	if err == nil && !page.Compacted && (len(page.Entries) == 0 || c.doesNotJoin(page)) {
		return c.fetchPage(ctx, donor, c.committed().Position.Index)
	}
	return page, err
}

// doesNotJoin reports whether a page follows another entry than this member has.
func (c *Controller) doesNotJoin(page logPage) bool {
	return page.Previous != nil && c.hasOther(page.Previous.log())
}

// appendPage appends a page, and returns its last index.
func (c *Controller) appendPage(ctx context.Context, donor string, term uint64, page logPage) (uint64, error) {
	request := &raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, Term: term}
	for _, e := range page.Entries {
		request.Entries = append(request.Entries, e.log())
	}
	if c.overwrites(request) {
		c.noteDifference(donor)
		return 0, errOverwrite
	}
	if len(page.Entries) == 0 || c.doesNotJoin(page) {
		return 0, errors.New("its log does not continue this one")
	}
	return page.Entries[len(page.Entries)-1].Index, c.inject(ctx, request, nil)
}

// copySnapshot installs a member's newest snapshot, and returns its index.
func (c *Controller) copySnapshot(ctx context.Context, donor string, term uint64) (uint64, error) {
	resp, err := c.post(ctx, c.client, donor, snapshotPath, nil)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }() // only read
	var request raft.InstallSnapshotRequest
	head := replyMode.NewDecoder(resp.Body)
	if err := head.Decode(&request); err != nil {
		return 0, fmt.Errorf("read a snapshot: %w", err)
	}
	request.ProtocolVersion, request.Term = raft.ProtocolVersionMax, term
	return request.LastLogIndex, c.inject(ctx, &request, io.MultiReader(head.Buffered(), resp.Body))
}

// inject gives Raft a request as from a leader without a name.
func (c *Controller) inject(ctx context.Context, request any, snapshot io.Reader) error {
	responses := make(chan raft.RPCResponse, 1)
	select {
	case c.requests <- raft.RPC{Command: request, Reader: snapshot, RespChan: responses}:
	case <-ctx.Done():
		return ctx.Err()
	}
	var r raft.RPCResponse
	select {
	case r = <-responses:
	case <-c.ctx.Done():
		return ErrClosed
	}
	appended, _ := r.Response.(*raft.AppendEntriesResponse)
	installed, _ := r.Response.(*raft.InstallSnapshotResponse)
	if appended != nil && appended.Success || installed != nil && installed.Success {
		return nil
	}
	return cmp.Or(r.Error, errors.New("the own log has refused it"))
}
