package consensus

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
)

// A member whose disk is full goes on in the space that its log has preallocated. If the
// voters with free space are no quorum, the cluster depends on that reserve, and spends it
// only on what keeps registered users in service. A write that finds no room at all is
// repeated until it does, so nothing is acknowledged that is not on the disk; heartbeats and
// leases go on meanwhile. If the others are a quorum, the member ends instead.

const (
	spacePath    = "/v1/disk-space"
	spaceEvery   = time.Second
	spaceTimeout = 500 * time.Millisecond // for the other members' answers
	shortageFor  = 3 * spaceEvery         // after another member last reported it
	rewriteAfter = 250 * time.Millisecond
)

// Space is the state of a member's disk.
type Space struct {
	Usage diskspace.Usage `cbor:"-"`
	Level diskspace.Level `cbor:"-"`

	Needed  bool `cbor:"n"` // it is full, and the voters with free space are no quorum
	Blocked bool `cbor:"b"` // a write waits for space
}

// spaces is what a member knows of its disk, and of those of the others.
type spaces struct {
	mu     sync.Mutex
	own    Space
	others map[string]reportedSpace // of full members
}

type reportedSpace struct {
	Space
	at time.Time
}

// Space returns the state of this member's disk, at most a second old.
func (c *Controller) Space() Space {
	c.spaces.mu.Lock()
	defer c.spaces.mu.Unlock()
	return c.spaces.own
}

// shortage returns a full member that the quorum depends on, or "", and whether one is blocked.
func (c *Controller) shortage() (node string, blocked bool) {
	c.spaces.mu.Lock()
	defer c.spaces.mu.Unlock()
	for name, s := range c.spaces.others {
		if s.Needed && time.Since(s.at) < shortageFor {
			node, blocked = max(node, name), blocked || s.Blocked
		}
	}
	if own := c.spaces.own; own.Needed {
		return c.cfg.Node, blocked || own.Blocked
	}
	return node, blocked
}

func (c *Controller) measureSpace() Space {
	s := c.Space()
	s.Usage, s.Blocked = diskspace.Of(c.cfg.Machine, c.cfg.DataDir), c.disk.blocked.Load() > 0
	if s.Level = s.Usage.Level(s.Level); s.Blocked {
		s.Level = diskspace.Full
	}
	return s
}

// watchSpace keeps Space and the reserve up to date.
func (c *Controller) watchSpace() {
	reserveOwner(c.cfg.DataDir)
	for {
		s := c.measureSpace()
		needed := s.Needed
		s.Needed = s.Level == diskspace.Full && !c.quorumHasSpace(s)
		c.spaces.mu.Lock()
		c.spaces.own = s
		c.spaces.mu.Unlock()
		switch {
		case s.Needed && !needed:
			c.log.Error("controller disk is full; new users and subscriber changes are refused", "dir", c.cfg.DataDir, "disk", s.Usage.String())
			continue // the others are to know at once
		case s.Needed:
		case s.Blocked && !needed: // else space may just be returning everywhere
			c.stall("controller disk is not writable; stopping until it recovers", "err", "it is full")
		case needed:
			c.log.Info("the controllers have disk space again")
		case s.Usage.FreeBytes > 2*logReserve && c.cfg.Machine.Virtual == nil:
			preallocate(c.cfg.DataDir, logReserve)
		}
		select {
		case <-c.ctx.Done():
			return
		case <-c.disk.exhausted:
		case <-cadence.After(spaceEvery):
		}
	}
}

// quorumHasSpace tells the others that this member is full, and counts the voters that are not.
func (c *Controller) quorumHasSpace(own Space) bool {
	ctx, cancel := context.WithTimeout(c.ctx, spaceTimeout)
	defer cancel()
	body, _ := cbor.Marshal(own) // booleans always encode
	var wg sync.WaitGroup
	var free atomic.Int64
	for name, votes := range c.Members() {
		if name == c.cfg.Node {
			continue
		}
		wg.Go(func() {
			var full bool
			if err := c.askBy(ctx, c.urgent, name, spacePath, body, &full); votes && err == nil && !full {
				free.Add(1)
			}
		})
	}
	wg.Wait()
	return int(free.Load()) > len(c.Voters())/2
}

func (c *Controller) answerSpace(w http.ResponseWriter, r *http.Request) {
	var s Space
	if !read(w, r, &s) {
		return
	}
	c.spaces.mu.Lock()
	if c.spaces.others == nil {
		c.spaces.others = map[string]reportedSpace{}
	}
	c.spaces.others[PeerNode(r)] = reportedSpace{s, time.Now()}
	c.spaces.mu.Unlock()
	answer(w, c.measureSpace().Level == diskspace.Full, nil)
}

// dispensable reports whether registered users stay in service without a command that comes
// in bulk. A user who de-registers stays assigned, and so can register again.
func dispensable(st *state.State, cmd *state.Command) bool {
	if a := cmd.Assign; a != nil {
		_, assigned := st.Assignment(a.Kind, a.User)
		return !assigned
	}
	return cmd.Unassign != nil || cmd.PutSubscribers != nil || cmd.RemoveSubscriber != nil || cmd.PutProfile != nil ||
		cmd.DialPlan != nil && cmd.DialPlan.Addresses == nil || cmd.SMS != nil && len(cmd.SMS.Submit) > 0
}

// checkSpace returns the refusal of a command for which the log has no room.
func (c *Controller) checkSpace(cmd *state.Command) *state.Error {
	node, blocked := c.shortage()
	// A node whose introduction is refused would end for good.
	if node == "" || cmd.PutNode != nil || cmd.Init != nil || !blocked && !dispensable(c.State(), cmd) {
		return nil
	}
	return &state.Error{Code: state.DiskFull, Text: fmt.Sprintf("the disk of node %s is full, so nothing was changed; free space in its node.data_dir", node)}
}

// Writable returns a *state.Error while a full disk lets nothing at all be committed.
func (c *Controller) Writable() error {
	return state.Result{Err: c.checkSpace(&state.Command{})}.Check()
}

// commitAdmitted is commit for those commands of a batch that checkSpace admits.
func (c *Controller) commitAdmitted(ctx context.Context, data []byte, cmds []state.Command) ([]state.Result, error) {
	if node, _ := c.shortage(); node == "" || len(cmds) == 0 {
		return c.commit(ctx, data, cmds)
	}
	results := make([]state.Result, len(cmds))
	var admitted []state.Command
	for i := range cmds {
		if results[i].Err = c.checkSpace(&cmds[i]); results[i].Err == nil {
			admitted = append(admitted, cmds[i])
		}
	}
	if len(admitted) == 0 {
		return results, nil
	}
	data, err := state.EncodeBatch(admitted)
	if err != nil {
		return nil, err
	}
	committed, err := c.commit(ctx, data, admitted)
	if err != nil {
		return nil, err
	}
	for i := range results {
		if results[i].Err == nil {
			results[i], committed = committed[0], committed[1:]
		}
	}
	return results, nil
}

// checkDisk returns why a member cannot start on its disk. A full one will do for a member
// that has some of its reserve left, or that is alone.
func checkDisk(cfg Config, alone bool) error {
	err := cfg.Machine.AwaitDisk(cfg.DataDir)
	if err == nil {
		err = probe(cfg.DataDir)
	}
	if diskspace.Exhausted(err) && (alone || preallocate(cfg.DataDir, 0) >= logReserve/16) {
		return nil
	}
	return err
}
