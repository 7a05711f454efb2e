package consensus

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/fitness"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
)

// A member whose disk is full, fails or stalls keeps running, and acknowledges nothing that is
// not on the disk. If the voters that are better off are a quorum, it steps aside: it leads no
// more, and stands for no election. Otherwise heartbeats and leases go on, and the log is spent
// only on what keeps registered users in service. A full disk alone is no reason to step aside,
// since the log has preallocated space.

const (
	spacePath    = "/v1/disk-space"
	spaceEvery   = time.Second
	spaceTimeout = 500 * time.Millisecond // for the other members' answers
	shortageFor  = 3 * spaceEvery         // after another member last reported it
	probeTimeout = 450 * time.Millisecond // for the sync before an answer
	recoveryLag  = 3 * time.Second        // by which one disk may follow the others
	rewriteAfter = 250 * time.Millisecond

	diskEvery = 250 * time.Millisecond  // between readings of the disk
	idleAfter = 1250 * time.Millisecond // without a write, until the disk is probed
	// suspectFor is for how long after a slow sync the disk is probed at each reading.
	suspectFor = 3 * time.Second
	// blockedAfter is how long a write may take before no further one is proposed.
	blockedAfter = 2 * rpcTimeout
)

// Space is the state of a member's disk.
type Space struct {
	Usage diskspace.Usage `cbor:"-"`
	Level diskspace.Level `cbor:"-"`

	Needed  bool   `cbor:"n"`           // it has a fault, and the voters without one are no quorum
	Blocked bool   `cbor:"b"`           // a write waits, and nobody knows for how long
	Fault   string `cbor:"f,omitempty"` // isFull, isSlow or fails

	syncTime time.Duration
}

const (
	isFull = "is full"
	isSlow = "is slow"
	fails  = "cannot be written"
)

// spaces is what a member knows of its disk, and of those of the others.
type spaces struct {
	mu     sync.Mutex
	own    Space
	others map[string]reportedSpace // of members with a fault

	probed   chan struct{} // closed at the end of the probe under way; nil: there is none
	neededAt time.Time     // of watchDisk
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

// shortage returns a member with a faulty disk that the quorum depends on, or "". A blocked one comes first.
func (c *Controller) shortage() (node string, worst Space) {
	c.spaces.mu.Lock()
	defer c.spaces.mu.Unlock()
	if own := c.spaces.own; own.Needed {
		node, worst = c.cfg.Node, own
	}
	for name, s := range c.spaces.others {
		if s.Needed && time.Since(s.at) < shortageFor && (node == "" || s.Blocked && !worst.Blocked) {
			node, worst = name, s.Space
		}
	}
	return node, worst
}

// Strained reports whether the quorum depends on a disk that is full, fails or stalls.
func (c *Controller) Strained() bool {
	node, _ := c.shortage()
	return node != ""
}

// Slow reports whether commits take seconds, or do not end.
func (c *Controller) Slow() bool {
	_, s := c.shortage()
	return s.Blocked || s.Fault == isSlow
}

// watchSpace keeps the free space and the reserve up to date. It may wait for the disk.
func (c *Controller) watchSpace() {
	reserveOwner(c.cfg.DataDir)
	for {
		usage := diskspace.Of(c.cfg.Machine, c.cfg.DataDir)
		c.spaces.mu.Lock()
		c.spaces.own.Usage = usage
		c.spaces.mu.Unlock()
		if usage.FreeBytes > 2*logReserve && c.cfg.Machine.Virtual == nil {
			preallocate(c.cfg.DataDir, logReserve)
		}
		select {
		case <-c.ctx.Done():
			return
		case <-cadence.After(spaceEvery):
		}
	}
}

// probeDisk begins a probe, unless one is under way, and returns a channel that is closed at its end.
func (c *Controller) probeDisk() <-chan struct{} {
	c.spaces.mu.Lock()
	defer c.spaces.mu.Unlock()
	if c.spaces.probed == nil {
		c.spaces.probed = make(chan struct{})
		go func() {
			c.disk.probe()
			c.spaces.mu.Lock()
			defer c.spaces.mu.Unlock()
			close(c.spaces.probed)
			c.spaces.probed = nil
		}()
	}
	return c.spaces.probed
}

// next returns the state that follows s, but for Needed. waited is how long the oldest write has been seen under way.
func (s Space) next(w writes, waited time.Duration) Space {
	stalled := waited >= fitness.StalledSync || s.Fault == isSlow && max(w.took, waited) > fitness.StalledSync/2
	s.Level, s.Blocked, s.syncTime = s.Usage.Level(s.Level), w.blocked || waited >= blockedAfter, max(w.took, waited)
	switch {
	case s.Level == diskspace.Full, diskspace.Exhausted(w.err):
		s.Fault = isFull
	case w.err != nil:
		s.Fault = fails
	case stalled:
		s.Fault = isSlow
	case !w.blocked:
		s.Fault = ""
	}
	return s
}

func (s Space) reading(w writes) fitness.DiskReading {
	r := fitness.DiskReading{
		Low: s.Level != diskspace.OK, Full: s.Fault == isFull, Usage: s.Usage.String(), SyncTime: max(s.syncTime, w.slowest), Stalled: s.Fault == isSlow, Err: w.err,
	}
	if s.Needed {
		r.Effects = fitness.Refusing
	}
	return r
}

// watchDisk keeps Space up to date, and has the member step aside and return. It never waits for the disk.
func (c *Controller) watchDisk() {
	h := hanging{limit: 2 * fitness.StalledSync}
	var asked, slow time.Time
	for {
		w, before := c.disk.writes(), c.Space()
		s := before.next(w, h.look(time.Now(), w.oldest))
		if c.cfg.Fitness != nil {
			c.cfg.Fitness.Observe(c.cfg.Machine.Now(), s.reading(w))
		}
		if w.lags() {
			offer(c.lagging, struct{}{})
		}
		if w.slowest >= fitness.SlowSync {
			slow = time.Now()
		}
		if w.oldest == 0 && !w.blocked && (w.idle >= idleAfter || time.Since(slow) < suspectFor) {
			c.probeDisk()
		}
		if s.Fault == "" {
			s.Needed = false
		} else if s.Fault != before.Fault || s.Blocked != before.Blocked || time.Since(asked) >= spaceEvery {
			asked, s.Needed = time.Now(), !c.quorumIsBetterOff(s)
		}
		c.judgeDisk(before, s)
		if s.Needed && !before.Needed {
			asked = time.Time{}
			continue // the others are to know at once
		}
		select {
		case <-c.ctx.Done():
			return
		case <-c.disk.failed:
		case <-cadence.After(diskEvery):
		}
	}
}

// judgeDisk acts on the state of the disk. Of a member that steps aside no request of Raft
// leaves any more, so that the others elect a leader: Raft would go on sending heartbeats.
func (c *Controller) judgeDisk(before, s Space) {
	c.spaces.mu.Lock()
	s.Usage = c.spaces.own.Usage
	c.spaces.own = s
	c.spaces.mu.Unlock()
	aside := !s.Needed && (s.Blocked || s.Fault == isSlow || s.Fault == fails)
	// When all disks recover, this one may be the last by a moment.
	aside = aside && (c.mute.Load() || time.Since(c.spaces.neededAt) >= recoveryLag)
	aside = aside || s.Fault != "" && c.leadsStaleTerm()
	if s.Needed {
		c.spaces.neededAt = time.Now()
	}
	wasAside := c.mute.Swap(aside)
	switch {
	case aside && !wasAside:
		c.log.Error("controller disk "+s.Fault+"; the other controllers go on without it", "dir", c.cfg.DataDir)
	case s.Needed && !before.Needed:
		c.log.Error("controller disk "+s.Fault+"; new users and subscriber changes are refused", "dir", c.cfg.DataDir, "disk", s.Usage.String())
	case s.Fault == "" && before.Fault != "":
		c.log.Info("controller disk has recovered")
	}
}

// leadsStaleTerm reports whether Raft has yet to step down for a newer term, which it does not while
// it waits for the disk. Its heartbeats would keep the others from voting for that term's candidate.
func (c *Controller) leadsStaleTerm() bool {
	r := c.leader.raft.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == c.staleTerm.Load()
}

// quorumIsBetterOff tells the others of this member's fault, and counts the voters that have none.
func (c *Controller) quorumIsBetterOff(own Space) bool {
	ctx, cancel := context.WithTimeout(c.ctx, spaceTimeout)
	defer cancel()
	body, _ := cbor.Marshal(own) // booleans and strings always encode
	var wg sync.WaitGroup
	var well atomic.Int64
	for name, votes := range c.Members() {
		if name == c.cfg.Node {
			continue
		}
		wg.Go(func() {
			var faulty bool
			if err := c.askBy(ctx, c.urgent, name, spacePath, body, &faulty); votes && err == nil && !faulty {
				well.Add(1)
			}
		})
	}
	wg.Wait()
	return int(well.Load()) > len(c.Voters())/2
}

// answerSpace says whether this member's disk has a fault. It tries the disk first, since an
// idle member may not know yet.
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
	faulty := true
	if own := c.Space(); own.Fault == "" {
		select {
		case <-time.After(probeTimeout):
		case <-c.probeDisk():
			faulty = c.disk.writes().err != nil || diskspace.Of(c.cfg.Machine, c.cfg.DataDir).Level(own.Level) == diskspace.Full
		}
	}
	answer(w, faulty, nil)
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

// checkSpace returns the refusal of a command for which the log has no room or time.
func (c *Controller) checkSpace(cmd *state.Command) *state.Error {
	node, s := c.shortage()
	// A node whose introduction is refused would end for good.
	if node == "" || cmd.PutNode != nil || cmd.Init != nil || !s.Blocked && !dispensable(c.State(), cmd) {
		return nil
	}
	fault, remedy := cmp.Or(s.Fault, isFull), "repair the storage of"
	if fault == isFull {
		remedy = "free space in"
	}
	return &state.Error{Code: state.DiskFull, Text: fmt.Sprintf("the disk of node %s %s, so nothing was changed; %s its node.data_dir", node, fault, remedy)}
}

// Writable returns a *state.Error while a disk lets nothing at all be committed.
func (c *Controller) Writable() error {
	return state.Result{Err: c.checkSpace(&state.Command{})}.Check()
}

// commitAdmitted is commit for those commands of a batch that checkSpace admits.
func (c *Controller) commitAdmitted(ctx context.Context, data []byte, cmds []state.Command) ([]state.Result, error) {
	if !c.Strained() || len(cmds) == 0 {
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
		err = probe(cfg.DataDir, probeSize)
	}
	if diskspace.Exhausted(err) && (alone || preallocate(cfg.DataDir, 0) >= logReserve/16) {
		return nil
	}
	return err
}
