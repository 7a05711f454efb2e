//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
)

const (
	// repairRound is the time between two looks of an operator, and repairRounds the end of the patience.
	repairRound  = 3 * time.Second
	repairRounds = 40
	// lastingRounds is when an operator takes up the advice for a state that lasts.
	lastingRounds = 6
	// copyWithin is the time of a whole cluster to make the second copy of everything.
	copyWithin = 5 * time.Second
)

// recover is 'bellwether recover' on a machine, and what it advises there.
func (o *operation) recover(n *node) {
	if o.lost[n] {
		return
	}
	if !n.runs() {
		o.recoverOff(n)
		time.Sleep(actWithin)
		return
	}
	p, _ := o.confirm(n, api.PlanRequest{Kind: api.Recover}) // the story has a refusal
	if p.Recovery != nil && p.Recovery.Action == api.RecoverByRestore {
		o.restore(n)
	}
	if p.Recovery != nil && p.Recovery.Action == api.RecoverByChoice { // an operator keeps the state that serves
		for _, other := range o.others(n) {
			if strings.Contains(p.Recovery.Next[0], "stop "+other.name+", and") {
				other.powerOff()
			}
		}
	}
}

func (o *operation) recoverOff(n *node) {
	n.powerOff() // a node that has exited by itself leaves nothing behind
	var err error
	s, dir := n.examine(), filepath.Join(n.cfg.Node.DataDir, raftLog)
	r := plan.Choose(s)
	o.story.tell("  at %v, which is stopped, recover: %+v", n, r)
	switch r.Action {
	case api.RecoverByJoin:
		o.confirmJoin(r)
		o.retire(n)
		return
	case api.RecoverByRestore:
		o.restore(n)
		return
	case api.RecoverByRejoin:
		if len(s.Answers) == 0 { // the advice is to start the other node first
			return
		}
		o.confirmLoss("messages, mailboxes and other changes that only " + n.name + " has")
		o.keepers = slices.DeleteFunc(o.keepers, func(k *node) bool { return k == n })
		_, err = backup.Rejoin(n.cfg)
		n.dropRecords()
	case api.RecoverFromLog:
		if o.startsMajority() {
			break
		}
		o.switchOff(r.Off)
		o.confirmLoss("messages that other nodes took after their last contact with this one")
		o.keepers = []*node{n}
		_, err = consensus.Recover(dir, n.name, n.id.ClusterID)
	}
	o.must(err)
	if len(r.Next) > 0 && strings.HasPrefix(r.Next[0], "stop all other nodes") {
		for _, other := range o.others(n) {
			other.powerOff()
		}
	}
	n.boot()
}

// confirmJoin takes the losses that the advice to join anew names. Any other advice has none.
func (o *operation) confirmJoin(r api.Recovery) {
	if _, loss, named := strings.Cut(strings.Join(r.Next, "\n"), "that loses "); named && r.Action == api.RecoverByJoin {
		o.confirmLoss(loss)
	}
}

// confirmLoss is for a plan that the command line words itself.
func (o *operation) confirmLoss(text string) {
	o.ledger.confirm(api.Plan{Effects: api.Effects{Data: []string{text}}})
	o.giveUpCopies()
	o.restartPhones()
}

// startsMajority reports whether an operator still hopes for a quorum of the machines that are left.
func (o *operation) startsMajority() bool {
	left := slices.DeleteFunc(slices.Clone(o.all), func(n *node) bool { return o.lost[n] })
	return len(left) > len(o.all)/2 && o.leaderless < lastingRounds
}

// repair ends all faults, and follows the product's advice until the cluster is whole. Then
// everything has to be there that was acknowledged.
func (o *operation) repair() {
	for _, repair := range o.repairs {
		repair()
	}
	o.repairs = nil
	clear(o.blockedOutside)
	clear(o.lossy)
	err := o.unwhole()
	for round := 0; err != nil; round, err = round+1, o.unwhole() {
		if round == repairRounds {
			o.t.Fatalf("wrong: the advice does not lead back to a whole cluster: %s", oneLine(err))
		}
		o.story.tell("  not whole: %s", oneLine(err))
		o.visitMachines(round >= lastingRounds)
		time.Sleep(repairRound)
	}
	if !o.whole {
		time.Sleep(copyWithin)
	}
	o.whole, o.keepers, o.leaderless = true, o.servers(), 0
	o.audit()
}

func (o *operation) audit() {
	var wrong error
	for range 10 { // restored voicemail is loaded after the start
		ctx, cancel := context.WithTimeout(o.t.Context(), time.Minute)
		wrong = o.ledger.audit(ctx, o.all)
		if cancel(); wrong == nil {
			return
		}
		time.Sleep(repairRound)
	}
	o.t.Fatalf("wrong: no plan has said so, but %s", oneLine(wrong))
}

// unwhole says what is missing until all members are in service, with their standbys in sync.
func (o *operation) unwhole() error {
	if len(o.all) == 0 {
		return errors.New("no machine is left")
	}
	for _, n := range o.all {
		if !n.runs() {
			return fmt.Errorf("%v is stopped", n)
		}
		st, err := n.status()
		if err == nil {
			err = o.inService(st)
		}
		if err == nil {
			err = o.nothingToRecover(n)
		}
		if err != nil {
			return fmt.Errorf("%v says: %w", n, err)
		}
	}
	return nil
}

func (o *operation) inService(st api.Status) error {
	away := func(n api.Node) bool { return !n.Connected || n.Joining || n.Leaving }
	idle := func(w api.Worker) bool { return !w.Connected || w.Serving == "" || isDrained(w) }
	switch {
	case !st.Quorum:
		return errors.New("there is no quorum")
	case len(st.Nodes) != len(o.all) || len(st.Workers) < 3*len(o.servers()):
		return fmt.Errorf("it lists %d nodes and %d workers of %d machines", len(st.Nodes), len(st.Workers), len(o.all))
	case slices.ContainsFunc(st.Nodes, away):
		return fmt.Errorf("%s is down, joining or leaving", st.Nodes[slices.IndexFunc(st.Nodes, away)].Name)
	case slices.ContainsFunc(st.Workers, idle):
		return fmt.Errorf("%s is down, drained or without service", st.Workers[slices.IndexFunc(st.Workers, idle)].ID)
	case len(o.servers()) > 1:
		return crowd.Whole(st.Workers)
	}
	return nil
}

func isDrained(w api.Worker) bool { return w.Mode == "drained" }

func (o *operation) nothingToRecover(n *node) error {
	ctx, cancel := o.briefly()
	defer cancel()
	p, err := n.admin.Plan(ctx, api.PlanRequest{Kind: api.Recover})
	if err == nil && p.Recovery.Action != api.RecoverNothing {
		err = errors.New(p.Recovery.Reason)
	}
	return err
}

// visitMachines is one round of an operator. lasting says that waiting has not helped.
func (o *operation) visitMachines(lasting bool) {
	o.retireRemoved()
	started := false
	for _, n := range o.all {
		if !n.runs() && !o.lost[n] && slices.Contains(o.all, n) {
			o.recoverOff(n)
			time.Sleep(time.Second)
			started = started || n.runs()
		}
	}
	if started && !lasting {
		return
	}
	for _, n := range o.runningNodes() {
		if n.runs() && o.nothingToRecover(n) != nil {
			o.recover(n)
		}
	}
	at, st := o.leading(nil)
	if at == nil {
		o.regainQuorum()
		return
	}
	o.leaderless = 0
	for _, member := range st.Nodes {
		o.repairMember(at, st, member, lasting)
	}
}

// regainQuorum follows the advice for a lasting loss of the quorum: stop the other nodes, and
// recover on one that has its disk; if that does not help, stop it too.
func (o *operation) regainQuorum() {
	if o.leaderless++; o.leaderless < lastingRounds {
		return
	}
	withDisk := slices.DeleteFunc(slices.Concat(o.keepers, o.servers()), func(n *node) bool { return o.lost[n] })
	if len(withDisk) == 0 {
		return
	}
	n := withDisk[0]
	for _, other := range o.others(n) {
		other.powerOff()
	}
	time.Sleep(repairRound)
	o.recover(n)
	if at, _ := o.leading(nil); at == nil {
		o.recoverOff(n)
	}
	o.leaderless = 0
}

func (o *operation) repairMember(at *node, st api.Status, member api.Node, lasting bool) {
	n := o.named(member.Name)
	gone := n == nil || o.lost[n]
	switch {
	case member.Leaving, member.Joining && gone:
		_ = o.registerPhones(true) // the story tells if the removal still waits for them
		if lasting || gone {
			_, _ = o.confirm(at, api.PlanRequest{Kind: api.NodeRemove, Target: member.Name, Force: lasting}) // else in the next round
		}
	case gone:
		if !member.Replaced && o.insist(at, api.PlanRequest{Kind: api.NodeReplace, Target: member.Name}) != nil {
			return
		}
		if n != nil {
			o.retire(n)
		}
		o.join(member.Name, roleOf(member.Witness))
	case slices.ContainsFunc(st.Workers, func(w api.Worker) bool { return w.Node == member.Name && isDrained(w) }):
		_, _ = o.confirm(at, api.PlanRequest{Kind: api.NodeResume, Target: member.Name}) // else in the next round
	}
}
