package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

// A member whose log is empty takes no part in Raft before it knows that the
// members agree on who they are, and which of two it is:
//
//   - One of a cluster that has not begun. When a majority of the members,
//     itself among them, lists the same members, nobody who answers lists
//     others, and nobody has begun, it begins the log. All begin it alike, so
//     it does not matter which of them do.
//   - One of a cluster that has begun: it comes late, or it lost its log, and
//     with it its votes. It must not vote before it knows all that it may have
//     agreed to. The leader takes it out of the voters and in again as a
//     follower without a vote; when it has caught up, it gets its vote.
const (
	foundingPath = "/v1/founding"
	rejoinPath   = "/v1/rejoin"
	votePath     = "/v1/vote"

	askAgain     = 20 * time.Millisecond // after a round that decided nothing; doubles
	askAtMost    = 500 * time.Millisecond
	roundTimeout = time.Second // for the answers of a round
	compareEvery = 10 * time.Second
	standEvery   = time.Second
	quickStand   = 20 * time.Millisecond // while this member catches up
	patience     = 2 * time.Second       // before a wait is worth a line
)

// Phases of a Standing.
const (
	PhaseMember    = "member"    // takes part
	PhaseWaiting   = "waiting"   // for a majority of members to begin with, or for the other node of two
	PhaseDiffers   = "differs"   // others list other members
	PhaseReturning = "returning" // into a cluster that has begun
	PhaseRemoved   = "removed"   // others have taken it out
)

// Standing is how far this member is on its way into the cluster.
type Standing struct {
	Phase    string
	Text     string // one line, "" for a member that nothing is wrong with
	WhatToDo string
}

// foundingMsg is what a member says about itself, asked or asking.
type foundingMsg struct {
	Node    string   `cbor:"n"`
	Members []Member `cbor:"m"` // by name
	Begun   bool     `cbor:"b"` // its log holds more than the beginning
	Leader  string   `cbor:"l"`
	// In are those that its log counts as members; older versions do not say.
	In      []string `cbor:"i,omitempty"`
	History history  `cbor:"h,omitempty"`
	// Reconfigured says that Members is not from the configuration file, and may differ.
	Reconfigured bool `cbor:"r,omitempty"`
	// Membership is that of its state; in answers only.
	Membership state.Membership `cbor:"s,omitzero"`
	// Fenced is the node from which it has taken over.
	Fenced string `cbor:"f,omitempty"`
}

type rejoinRequest struct {
	Members      []Member `cbor:"m"`
	Reconfigured bool     `cbor:"r,omitempty"`
}

type voteRequest struct {
	// Applied is an index that a leader named before and that is applied here,
	// 0 if none was.
	Applied uint64 `cbor:"a"`
}

type voteReply struct {
	Index uint64 `cbor:"i"` // to apply before the next request
}

// founding is the way of this member into the cluster.
type founding struct {
	took    atomic.Bool // this member takes part in Raft
	history atomic.Int64
	fenced  atomic.Pointer[string] // see Controller.Fenced

	mu       sync.Mutex // nothing is called with it held
	standing Standing
	heard    map[string]heard // members that asked, by node; at most maxHeard
}

type heard struct {
	msg foundingMsg
	at  time.Time
}

const (
	maxHeard  = 2 * state.MaxMembers
	heardGood = 5 * time.Second
)

// Standing tells how far this member is on its way into the cluster.
func (c *Controller) Standing() Standing {
	c.founding.mu.Lock()
	defer c.founding.mu.Unlock()
	return c.founding.standing
}

// stand says how this member stands, and logs what is new and wrong.
func (c *Controller) stand(s Standing) {
	c.founding.mu.Lock()
	news := c.founding.standing != s
	c.founding.standing = s
	c.founding.mu.Unlock()
	switch {
	case !news || s.Text == "":
	case s.Phase == PhaseDiffers:
		c.log.Error(s.Text, "what_to_do", s.WhatToDo)
	default:
		c.log.Warn(s.Text, "what_to_do", s.WhatToDo)
	}
}

// says is what this member tells others about itself.
func (c *Controller) says() foundingMsg {
	leader, _ := c.Leader()
	msg := foundingMsg{Node: c.cfg.Node, Members: c.members(), Begun: c.raft.LastIndex() > 1, Leader: leader, History: c.history(), Reconfigured: c.reconfigured()}
	if msg.Fenced = c.fenced(); msg.Begun {
		msg.In = slices.Sorted(maps.Keys(c.Members()))
	}
	return msg
}

// answerFounding serves any node of the cluster, since a list in which this
// member is not is what must be found out.
func (c *Controller) answerFounding(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 16<<10))
	var msg foundingMsg
	if err == nil {
		err = replyMode.Unmarshal(body, &msg)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if msg.Node = PeerNode(r); msg.Node != "" {
		c.founding.hear(msg, time.Now())
	}
	own := c.says()
	if c.known.Has(msg.Node) && msg.supersedes(own) {
		c.meet(own, msg)
	}
	own.Membership = c.State().Membership()
	answer(w, own, nil)
}

func (f *founding) hear(msg foundingMsg, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.heard == nil {
		f.heard = make(map[string]heard)
	}
	if _, ok := f.heard[msg.Node]; !ok && len(f.heard) >= maxHeard {
		return
	}
	f.heard[msg.Node] = heard{msg, now}
}

// recent is what was heard lately.
func (f *founding) recent(now time.Time) []foundingMsg {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []foundingMsg
	for node, h := range f.heard {
		if now.Sub(h.at) > heardGood {
			delete(f.heard, node)
			continue
		}
		out = append(out, h.msg)
	}
	return out
}

// step is what a member with an empty log does next.
type step int

const (
	stepWait step = iota
	stepBegin
	stepReturn
)

// decide is the rule for a member with an empty log. mayBegin is false where
// the cluster is known to have begun.
func decide(self string, members []Member, mayBegin bool, answers []foundingMsg) (step, Standing) {
	agree, begun := 1, false
	for _, a := range answers {
		if !slices.Equal(a.Members, members) {
			return stepWait, differs(self, members, a)
		}
		agree++
		begun = begun || a.Begun
	}
	missing := missing(self, members, answers)
	switch {
	case begun && lost(members, answers):
		return stepReturn, Standing{Phase: PhaseReturning,
			Text:     fmt.Sprintf("the log of controller %s is empty, and too many others are empty to elect a leader: all controllers answer, and only %s kept its log", self, keepers(answers)),
			WhatToDo: "stop a controller that lost its log, restore its node.data_dir from a copy, and start it; the cluster needs a majority of the logs, or else 'bellwether cluster recover' on a node that kept its log"}
	case begun:
		return stepReturn, Standing{Phase: PhaseReturning,
			Text:     fmt.Sprintf("the log of controller %s is empty, but the cluster is already bootstrapped: waiting for a leader to re-add it", self),
			WhatToDo: "wait if a majority of the other controllers is up; otherwise start " + missing}
	case !mayBegin:
		return stepWait, Standing{Phase: PhaseReturning,
			Text:     fmt.Sprintf("the log of controller %s is empty, but the cluster is already bootstrapped, and no reachable controller has its state", self),
			WhatToDo: fmt.Sprintf("start %s; if all of them lost their disks, restore a backup, or remove the file pki/begun in every node.data_dir to start empty", missing)}
	case agree <= len(members)/2:
		return stepWait, Standing{Phase: PhaseWaiting,
			Text:     fmt.Sprintf("controller %s is waiting for quorum: %d of %d are up, %s", self, agree, len(members), listing(members)),
			WhatToDo: "start " + missing + ", or restore connectivity"}
	}
	return stepBegin, Standing{Phase: PhaseMember}
}

func differs(self string, members []Member, other foundingMsg) Standing {
	return Standing{Phase: PhaseDiffers,
		Text:     fmt.Sprintf("controller %s lists the controllers %s, but %s lists %s", self, listing(members), other.Node, listing(other.Members)),
		WhatToDo: "set the same cluster.controllers on every node, then restart the changed nodes; until then this node does not bootstrap"}
}

func listing(members []Member) string {
	var out []string
	for _, m := range members {
		out = append(out, m.Name+" "+m.Addr)
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// lost reports whether every member answers, and too few of them have their log
// to choose a leader, so that no wait helps.
func lost(members []Member, answers []foundingMsg) bool {
	kept := 0
	for _, a := range answers {
		if a.Leader != "" {
			return false
		}
		if a.Begun {
			kept++
		}
	}
	return len(answers) == len(members)-1 && kept <= len(members)/2
}

// keepers names those who answer and have their log.
func keepers(answers []foundingMsg) string {
	var out []string
	for _, a := range answers {
		if a.Begun {
			out = append(out, a.Node)
		}
	}
	return strings.Join(out, " and ")
}

// missing names the members that did not answer.
func missing(self string, members []Member, answers []foundingMsg) string {
	var out []string
	for _, m := range members {
		if m.Name != self && !slices.ContainsFunc(answers, func(a foundingMsg) bool { return a.Node == m.Name }) {
			out = append(out, m.Name)
		}
	}
	if len(out) == 0 {
		return "a majority of the others"
	}
	return strings.Join(out, " and ")
}

// round asks every other member, and adds who asked here lately. Lists that are not both from
// configuration files count as equal.
func (c *Controller) round(own foundingMsg) []foundingMsg {
	ctx, cancel := context.WithTimeout(c.ctx, roundTimeout)
	defer cancel()
	body, err := cbor.Marshal(own)
	if err != nil {
		return nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	var answers []foundingMsg
	for _, m := range own.Members {
		if m.Name == c.cfg.Node {
			continue
		}
		wg.Go(func() {
			var a foundingMsg
			if err := c.ask(ctx, m.Name, foundingPath, body, &a); err != nil {
				return // not there
			}
			a.Node = m.Name
			c.learn(a)
			if own.Reconfigured || a.Reconfigured {
				a.Members = own.Members
			}
			mu.Lock()
			defer mu.Unlock()
			answers = append(answers, a)
		})
	}
	wg.Wait()
	for _, h := range c.founding.recent(time.Now()) {
		if own.Reconfigured || h.Reconfigured {
			continue
		}
		if !slices.ContainsFunc(answers, func(a foundingMsg) bool { return a.Node == h.Node }) && !slices.Equal(h.Members, own.Members) {
			answers = append(answers, h) // who agrees must be reachable to count
		}
	}
	slices.SortFunc(answers, func(a, b foundingMsg) int { return strings.Compare(a.Node, b.Node) })
	return answers
}

// found brings a member with an empty log into the cluster.
func (c *Controller) found() {
	began, pause, logged := time.Now(), askAgain, ""
	for c.ctx.Err() == nil {
		own := c.says()
		answers := c.round(own)
		next, standing := decide(c.cfg.Node, own.Members, !c.cfg.Begun && !own.Reconfigured, answers)
		if standing.Phase == PhaseDiffers || time.Since(began) > patience {
			c.stand(standing)
		}
		var err error
		switch next {
		case stepBegin:
			if err = c.begin(); err == nil {
				return
			}
		case stepReturn:
			if err = c.comeBack(answers); err == nil {
				return
			}
		}
		if err != nil && c.ctx.Err() == nil && !errors.Is(err, ErrNoLeader) && time.Since(began) > patience && err.Error() != logged {
			logged = err.Error()
			c.log.Warn("enter the cluster", "err", err, "what_to_do", "if 'bellwether node list' on the leader lacks this node, empty its node.data_dir and join with a new token")
		}
		select {
		case <-c.ctx.Done():
		case <-time.After(pause):
		}
		pause = min(2*pause, askAtMost)
	}
}

// begin begins the log, as every other member does.
func (c *Controller) begin() error {
	if err := errors.Join(c.settle(0), c.holdElections(false)); err != nil {
		return err
	}
	err := await(c.ctx, c.raft.BootstrapCluster(c.configuration()))
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("bootstrap log: %w", err)
	}
	c.takePart()
	return nil
}

// comeBack has the leader make this member a follower without a vote.
func (c *Controller) comeBack(answers []foundingMsg) error {
	body, err := cbor.Marshal(rejoinRequest{Members: c.members(), Reconfigured: c.reconfigured()})
	if err != nil {
		return err
	}
	err = ErrNoLeader
	for _, a := range answers {
		if a.Leader == "" || a.Leader == c.cfg.Node {
			continue
		}
		if err := errors.Join(c.settle(a.History), c.holdElections(true)); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.ctx, attemptTimeout)
		err = c.ask(ctx, a.Leader, rejoinPath, body, &struct{}{})
		cancel()
		if err == nil {
			c.stand(Standing{Phase: PhaseReturning})
			c.log.Info("controller rejoined with an empty log and is catching up", "node", c.cfg.Node)
			c.takePart()
			return nil
		}
	}
	return err
}

// settle says of which history the log is.
func (c *Controller) settle(h history) error {
	c.founding.history.Store(int64(h))
	return settle(c.cfg.DataDir, h)
}

// takePart opens Raft to the others.
func (c *Controller) takePart() {
	c.founding.took.Store(true)
	c.door.open(c.history().protocol())
	if s := c.Standing(); s.Phase != PhaseReturning {
		c.stand(Standing{Phase: PhaseMember})
	}
}

// keepStanding asks for this member's vote while it has none, and compares the
// lists of members now and then.
func (c *Controller) keepStanding() {
	var compared time.Time
	var round catchUpRound
	for c.ctx.Err() == nil {
		pause := beatEvery
		if c.founding.took.Load() {
			pause = standEvery
			votes, listed := c.Members()[c.cfg.Node]
			_, led := c.Leader()
			due := time.Since(compared) > compareEvery && (votes || !led || c.Standing().Phase != PhaseMember)
			// A member without a leader may have been removed, or may not know the leader.
			due = due || !led && c.reconfigured() && time.Since(compared) >= standEvery
			if due || slices.ContainsFunc(c.founding.recent(time.Now()), c.rival) {
				c.compare()
				compared = time.Now()
			}
			if returning := c.Standing().Phase == PhaseReturning; returning || listed && !votes {
				caughtUp, err := c.seekVote(&round)
				switch {
				case returning && (c.leader.serving.Load() || caughtUp && (votes || c.reconfigured())):
					c.stand(Standing{Phase: PhaseMember})
					if votes {
						c.log.Info("controller has caught up and is a voter", "node", c.cfg.Node)
					}
				case err != nil:
					pause = askAtMost
				case returning || !caughtUp:
					pause = quickStand
				}
			}
		}
		select {
		case <-c.ctx.Done():
		case <-time.After(pause):
		}
	}
}

// compare tells, of a member that takes part, whether others list other members, or have
// another history.
func (c *Controller) compare() {
	if c.size() == 1 || c.elections.asking.Load() || c.Standing().Phase == PhaseReturning && !c.reconfigured() {
		return
	}
	own := c.says() // a round may last until it has a leader of its own
	answers := c.round(own)
	if c.Standing().Phase == PhaseReturning {
		return
	}
	for _, a := range answers {
		if c.rival(a) {
			if !c.meet(own, a) && c.hasGoneBack(own, a) {
				c.oust(laterHistoryAt(a.Node))
			}
			continue
		}
		if !slices.Equal(a.Members, own.Members) {
			s := differs(c.cfg.Node, own.Members, a)
			s.WhatToDo = "set the same cluster.controllers on every node, then restart the changed nodes"
			c.stand(s)
			return
		}
		// Whoever hears a leader knows who counts, also if that is not this one.
		if own.Leader == "" && a.Leader != "" && c.known.Get().Admits(c.cfg.Node) && len(a.In) > 0 && !slices.Contains(a.In, c.cfg.Node) {
			c.stand(Standing{Phase: PhaseRemoved,
				Text:     fmt.Sprintf("controller %s was removed from the cluster while it was down, according to %s", c.cfg.Node, a.Node),
				WhatToDo: "stop the node; to rejoin, run 'bellwether recover' on that node"})
			return
		}
	}
	c.stand(Standing{Phase: PhaseMember})
}
