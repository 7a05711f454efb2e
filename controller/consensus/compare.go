package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// Members compare their committed states by marks. Two whose states differ refuse each other's
// connections, so each side is as cut off from the other: the one with a quorum serves, and
// neither loses a change until an operator has chosen.

const comparePath = "/v1/compare"

// copyMsg is what a member says about its copy of the state, asking or asked.
type copyMsg struct {
	Run       uint64        `cbor:"r"` // see twins
	Age       time.Duration `cbor:"g"` // of that run
	Addr      string        `cbor:"a"`
	History   history       `cbor:"h"`
	Committed mark          `cbor:"c"`
	Last      logEnd        `cbor:"e"`
	Term      uint64        `cbor:"t"` // read after Committed and Last

	// About the recipient.
	Differs bool   `cbor:"d,omitempty"` // the sender has found its state different
	Clone   uint64 `cbor:"x,omitempty"` // the run of that node that is a clone

	WantsAudit bool `cbor:"w,omitempty"` // in questions only

	// In answers only.
	Leader    string             `cbor:"l,omitempty"`
	Votes     bool               `cbor:"v,omitempty"` // the sender's log gives the recipient a vote
	Dropped   bool               `cbor:"o,omitempty"` // the recipient is a member, and that log is not replicated to it
	Differing []string           `cbor:"f,omitempty"` // all nodes whose states differ from the sender's
	Runs      map[string]uint64  `cbor:"n,omitempty"` // of the nodes that a leader has lately heard
	Audit     []state.AuditEntry `cbor:"u,omitempty"`
}

// describeTo returns this member's message to another.
func (c *Controller) describeTo(node string) copyMsg {
	self, _ := c.member(c.cfg.Node)
	msg := copyMsg{Run: c.runID, Age: time.Since(c.began), Addr: self.Addr, History: c.history(), Committed: c.committed(), Last: c.logEnd()}
	msg.Term = c.raft.CurrentTerm()
	c.comparisons.with(node, func(p *comparison) { msg.Differs, msg.Clone = p.found, p.twins.clone })
	return msg
}

// hearCopy takes another node's message.
func (c *Controller) hearCopy(node string, msg copyMsg) {
	if msg.Clone == c.runID {
		c.oust(mesh.Cloned(c.cfg.Node, "according to node "+node))
	}
	known, isMember := c.member(node)
	now := time.Now()
	c.comparisons.with(node, func(p *comparison) { p.twins.hear(msg.Run, msg.Age, isMember && known.Addr != msg.Addr, now) })
	c.comparisons.hear(node, msg, msg.History == c.history(), c.contradicts(msg.Committed) || c.leadsWithout(msg), now)
	c.refusePeers()
}

// leadsWithout reports whether this member leads with a log that ends before another's committed entry.
func (c *Controller) leadsWithout(msg copyMsg) bool {
	term := c.raft.CurrentTerm()
	leads := c.raft.State() == raft.Leader
	lacks := msg.Term <= term && msg.Committed.Position.Index > c.raft.LastIndex()
	return leads && lacks && c.raft.State() == raft.Leader && c.raft.CurrentTerm() == term
}

// noteDifference takes the finding that a member's log would replace a committed entry.
func (c *Controller) noteDifference(node string) {
	c.comparisons.find(node, time.Now())
	c.refusePeers()
}

// answerCompare serves any node: a member that has gone back to a snapshot may not know the one that asks.
func (c *Controller) answerCompare(w http.ResponseWriter, r *http.Request) {
	var question copyMsg
	if !read(w, r, &question) {
		return
	}
	node := PeerNode(r)
	c.hearCopy(node, question)
	reply := c.describeTo(node)
	reply.Differing = c.comparisons.nodes((*comparison).differs)
	if reply.Leader, _ = c.Leader(); reply.Leader == c.cfg.Node {
		reply.Runs = c.recentRuns()
	}
	votes, listed := c.Members()[node]
	reply.Votes, reply.Dropped = votes, !listed && c.known.Has(node)
	var err error
	if question.WantsAudit {
		reply.Audit, err = c.loggedAudit()
	}
	answer(w, reply, err)
}

// compareWith compares the states with a member, and returns its answer. The error is
// ErrNoSuchPath for a member of an earlier release.
func (c *Controller) compareWith(ctx context.Context, node string, wantsAudit bool) (copyMsg, error) {
	return c.compareBy(ctx, c.client, node, wantsAudit)
}

func (c *Controller) compareBy(ctx context.Context, cl *client, node string, wantsAudit bool) (reply copyMsg, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	question, asked := c.describeTo(node), time.Now()
	question.WantsAudit = wantsAudit
	body, err := cbor.Marshal(question)
	if err != nil {
		return reply, fmt.Errorf("encode a comparison: %w", err)
	}
	err = c.askBy(ctx, cl, node, comparePath, body, &reply)
	if err != nil && !errors.Is(err, ErrNoSuchPath) {
		err = c.askBy(ctx, cl, node, comparePath, body, &reply) // the connection may have ended unnoticed
	}
	if err != nil {
		return reply, err
	}
	c.hearCopy(node, reply)
	c.comparisons.with(node, func(p *comparison) { p.twins.answered(reply.Run, asked) })
	if reply.Leader == node && reply.Dropped && c.comparisons.differs(node) {
		c.oust(fmt.Errorf("%w: the cluster goes on with the state of node %s, which differs from this node's; run 'bellwether recover' here", ErrOtherHistory, node))
	}
	return reply, nil
}

// compareWithAll compares with some members at once, and returns the answers by node.
func (c *Controller) compareWithAll(nodes []string, wantsAudit bool) map[string]copyMsg {
	var mu sync.Mutex
	var wg sync.WaitGroup
	replies := map[string]copyMsg{}
	for _, node := range nodes {
		wg.Go(func() {
			if reply, err := c.compareWith(c.ctx, node, wantsAudit); err == nil {
				mu.Lock()
				defer mu.Unlock()
				replies[node] = reply
			}
		})
	}
	wg.Wait()
	return replies
}

// keepComparing compares with the leader every compareEvery. Each second it compares with those
// that differ or have restarted, and without a leader with all members.
func (c *Controller) keepComparing() {
	var compared time.Time
	for c.ctx.Err() == nil {
		leader, led := c.Leader()
		nodes := c.comparisons.nodes(func(p *comparison) bool { return p.differs() || p.twins.unchecked })
		switch due := time.Since(compared) >= compareEvery || len(c.comparisons.all()) > 0; {
		case !led:
			nodes = c.others()
		case due && leader != c.cfg.Node && !slices.Contains(nodes, leader):
			nodes, compared = append(nodes, leader), time.Now()
		}
		replies := c.compareWithAll(nodes, false)
		c.comparisons.report(slices.DeleteFunc(replies[leader].Differing, func(node string) bool { return node == c.cfg.Node }))
		c.crossCheck(leader, replies[leader].Runs)
		c.comparisons.forget(c.hasLeft, time.Now())
		c.refusePeers()
		if !led {
			c.takeForgottenVote(replies)
		}
		select {
		case <-c.ctx.Done():
		case <-cadence.After(standEvery):
		}
	}
}

// others returns the names of the other members.
func (c *Controller) others() (names []string) {
	for _, m := range c.members() {
		if m.Name != c.cfg.Node {
			names = append(names, m.Name)
		}
	}
	return names
}

func (c *Controller) hasLeft(node string) bool {
	m, ok := c.member(node)
	return !ok || m.Replaced
}

// Differing returns the nodes whose cluster states differ from this member's, sorted.
func (c *Controller) Differing() []string { return c.comparisons.all() }

// Differences asks each of those nodes for its audit log, which takes up to a second.
func (c *Controller) Differences() ([]membership.Difference, error) {
	nodes := c.Differing()
	if len(nodes) == 0 {
		return nil, nil
	}
	own, err := c.loggedAudit()
	if err != nil {
		return nil, err
	}
	replies := c.compareWithAll(nodes, true)
	var all []membership.Difference
	for _, node := range nodes {
		d := membership.Difference{Node: node}
		if reply, ok := replies[node]; ok {
			d.Answers, d.Leads = true, reply.Leader == node
			d.Ours, d.Theirs = membership.OnlyIn(own, reply.Audit), membership.OnlyIn(reply.Audit, own)
		}
		all = append(all, d)
	}
	return all, nil
}
