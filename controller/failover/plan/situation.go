package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
)

// Situation is what the way back into service is chosen by.
type Situation struct {
	Self    string
	Others  []string                     // the other members
	Answers map[string]membership.Answer // of those that are up
	Process Process
	Log     Log

	Differences []membership.Difference // of a stopped node only that from its cluster, if it has to rejoin

	// Of a node that does not run.
	Superseded bool // it has heard that the other node of two has taken over
	OnlyVoter  bool
	Twin       string // where another machine runs as this node; "": none was found

	// Of a running node.
	Leader      string
	Voters      []string
	NeverLed    bool        // it has had no leader since its start
	Active      bool        // it has active workers
	Alone       bool        // all of them serve alone
	Outages     []Outage    // with a leader
	Doubts      []api.Doubt // with a leader
	Unconfirmed []string    // with a leader; see View
	Outdated    []string    // with a leader: the nodes without which the cluster has gone on, so they would not start
}

// Process is the state of a node's processes.
type Process int

// The states of a node's processes.
const (
	Running Process = iota
	Stopped
	Unresponsive // the node is started, and its admin API does not answer
)

// Log is the state of a node's Raft log.
type Log int

// The states of a Raft log.
const (
	LogIntact  Log = iota
	LogEmpty       // or still being copied
	LogAltered     // some entries are damaged
	LogDamaged     // it cannot be read
)

// Outage is a group without service.
type Outage struct {
	Group     string // its own worker
	Node      string // of the worker that was active last
	StandbyUp bool   // the worker process of the other worker
	Mailboxes bool   // the group has them
}

const (
	again   = "run 'bellwether recover' again"
	restore = "restore a backup with 'sudo bellwether backup restore FILE'; 'bellwether backup list' shows those of this node"
)

// Choose returns the way back into service that fits a situation. It takes no node for off
// that answers.
func Choose(s Situation) api.Recovery {
	switch {
	case s.Process == Unresponsive:
		return advise(api.RecoverByWaiting, fmt.Sprintf("node %s is started, but does not answer", s.Self),
			"wait while it starts; if its log shows that it cannot, stop it and "+again)
	case s.Process == Stopped:
		return s.withRejections(s.stopped())
	case len(s.undecided()) > 0:
		return s.withDifferences()
	case s.Leader != "":
		return s.withRejections(s.withLeader())
	}
	return s.withRejections(s.withoutLeader())
}

func advise(action, reason string, next ...string) api.Recovery {
	return api.Recovery{Action: action, Reason: reason, Next: next}
}

func (s Situation) stopped() api.Recovery {
	verdict, by := s.Verdict()
	down, up := s.down(), slices.Sorted(maps.Keys(s.Answers))
	stopped, start := fmt.Sprintf("node %s is stopped", s.Self), "start node "+s.Self
	join := fmt.Sprintf("to use this machine again, empty its node.data_dir, run 'bellwether cluster token %s' on a voter, and join with that token", s.Self)
	switch {
	case s.Twin != "":
		return advise(api.RecoverByChoice, fmt.Sprintf("another machine runs as node %s, %s", s.Self, s.Twin),
			"to move the node to this machine, stop that one first", "to add this machine, empty its node.data_dir and join under a new name")
	case verdict == membership.Revoked:
		return advise(api.RecoverByJoin, fmt.Sprintf("node %s was removed or replaced, according to %s", s.Self, by), join)
	case verdict == membership.Stranger:
		return advise(api.RecoverByJoin, fmt.Sprintf("node %s was removed, or has joined after the backup or snapshot from which %s runs", s.Self, by),
			fmt.Sprintf("%s; that loses the changes, messages and call records that only %s has", join, s.Self),
			"to keep the state of this node instead, "+stopAndRecover(s.Self))
	case s.Superseded && len(up) == 0:
		return s.Rejoin("the other node has taken over, and does not answer now",
			"start "+list(down)+"; if it is lost, do not rejoin: 'sudo bellwether cluster recover' serves this node's old state")
	case s.Superseded:
		return s.Rejoin(fmt.Sprintf("node %s has taken over", list(up)))
	case verdict == membership.Outdated:
		return s.Rejoin(fmt.Sprintf("the cluster has gone on without the data of node %s, according to %s", s.Self, by))
	case verdict == membership.Overruled:
		return advise(api.RecoverByStart, fmt.Sprintf("node %s was restored or recovered, but %s still runs the earlier state", s.Self, by),
			"stop all other nodes, then "+start, "or, to abandon the restore, run 'sudo bellwether cluster rejoin' here")
	case s.leader() != "":
		return advise(api.RecoverByStart, stopped+", and the cluster has a leader", start)
	case len(up) > 0:
		return advise(api.RecoverByStart, fmt.Sprintf("%s, and %s no leader", stopped, are(up, "has", "have")),
			start+", and "+again, "if this node exits again, run 'bellwether recover' on "+up[0], "to continue from one node's log instead, stop all nodes first")
	case s.Log == LogEmpty && len(down) == 0:
		return advise(api.RecoverByRestore, stopped+", and has no cluster state", restore, "if the cluster is new, "+start)
	case s.Log == LogDamaged && len(down) == 0:
		return advise(api.RecoverByRestore, fmt.Sprintf("the Raft log of node %s is damaged", s.Self), restore)
	case s.Log == LogEmpty, s.Log == LogDamaged:
		return advise(api.RecoverByStart, fmt.Sprintf("node %s has no usable Raft log, and %s down", s.Self, are(down, "is", "are")),
			"start "+list(down)+", then this node", "if no node has its disk, "+restore)
	case s.Log == LogAltered && len(down) == 0:
		return advise(api.RecoverFromLog, fmt.Sprintf("the Raft log of node %s has damaged entries", s.Self))
	case s.OnlyVoter, len(down) < 2:
		return advise(api.RecoverByStart, stopped, start+"; if it serves nobody then, "+again)
	}
	r := advise(api.RecoverFromLog, fmt.Sprintf("%s, and %s down; if a majority can be started, do that instead", stopped, are(down, "is", "are")),
		"when this node runs, "+again+" for the groups of the lost nodes",
		"on each other machine that has its disk, run 'sudo bellwether recover' before you start its node")
	r.Off = down
	return r
}

func (s Situation) withLeader() api.Recovery {
	var forced, off, stuck, resuming, stranded, start, lost []string
	for _, o := range s.Outages {
		switch {
		case s.isUp(o.Node):
			resuming, stuck = append(resuming, o.Group), append(stuck, o.Node)
		case o.StandbyUp:
			forced, off = append(forced, o.Group), append(off, o.Node)
		case slices.Contains(s.Outdated, o.Node):
			lost = append(lost, o.Group)
		default:
			stranded, start = append(stranded, o.Group), append(start, o.Node)
		}
	}
	var r api.Recovery
	switch {
	case len(forced) > 0:
		r = api.Recovery{Action: api.RecoverByFailover, Off: sorted(off)}
		r.Reason = fmt.Sprintf("%s down, and %s", are(r.Off, "is", "are"), withoutService(forced))
	case len(stranded) > 0:
		r = advise(api.RecoverByStart, withoutService(stranded)+", and no standby that is up")
	case len(resuming)+len(lost) > 0:
		r = advise(api.RecoverByWaiting, withoutService(slices.Concat(resuming, lost)))
	case len(s.Doubts) > 0:
		r = doubted(s.Doubts)
	case len(s.Unconfirmed) > 0: // a leader that hears nobody may be the one whose link is bad
		r = advise(api.RecoverUnconfirmed, "each group is served, but no other server confirms that calls reach "+list(s.Unconfirmed))
		if len(s.down()) == 0 {
			r.Next = []string{"check that the servers reach each other's service addresses without loss, and " + again}
		}
	default:
		r = advise(api.RecoverNothing, "the cluster has a leader, and all users have service")
	}
	if len(stranded) > 0 {
		r.Next = append(r.Next, fmt.Sprintf("start %s for %s; if that is impossible, %s", list(start), list(stranded), s.without(stranded)))
	}
	if len(lost) > 0 {
		r.Next = append(r.Next, fmt.Sprintf("no copy of %s is left, so %s", list(lost), s.without(lost)))
	}
	if len(resuming) > 0 {
		r.Next = append(r.Next, fmt.Sprintf("wait for the worker process of %s; if the log there shows that it cannot start, stop that node and %s", list(stuck), again))
	}
	if down := s.down(); len(down) > 0 && (len(s.Outages) == 0 || len(s.Outdated) > 0) {
		r.Next = append(r.Next, fmt.Sprintf("%s down: run 'sudo bellwether recover' there, or 'bellwether node replace NAME' for a lost machine", are(down, "is", "are")))
	}
	return r
}

// doubted is the advice where each group is served, but calls may not arrive.
func doubted(doubts []api.Doubt) api.Recovery {
	const named = 2
	r := advise(api.RecoverByWaiting, "")
	var found []string
	for _, d := range doubts[:min(len(doubts), named)] {
		if !d.Open {
			r.Action = api.RecoverByRepair
		}
		found = append(found, d.Text)
	}
	r.Next = []string{doubts[0].WhatToDo}
	if more := len(doubts) - named; more > 0 {
		found = append(found, fmt.Sprintf("%d more like that", more))
	}
	r.Reason = strings.Join(found, ", and ")
	if r.Action == api.RecoverByWaiting {
		r.Next = []string{"wait a moment, and " + again}
	}
	return r
}

// without says what follows if the records of some groups do not return.
func (s Situation) without(groups []string) string {
	const users = "users get other workers when they register again"
	if slices.ContainsFunc(s.Outages, func(o Outage) bool { return o.Mailboxes && slices.Contains(groups, o.Group) }) {
		return users + ", and the mailboxes need a backup"
	}
	return users
}

func (s Situation) withoutLeader() api.Recovery {
	down, logs := s.down(), s.withLog()
	votes := len(slices.DeleteFunc(slices.Clone(s.Voters), func(v string) bool { return !slices.Contains(logs, v) }))
	noQuorum := "there is no quorum, because " + are(down, "is", "are") + " down"
	fromLog := "if they are permanently lost, stop all nodes and run 'sudo bellwether recover' on one that has its disk"
	switch {
	case s.leader() != "":
		return advise(api.RecoverByWaiting, fmt.Sprintf("node %s leads the cluster, and node %s does not follow it yet", s.leader(), s.Self),
			"wait; if that lasts, check the network, then stop this node and run 'sudo bellwether recover' on its machine")
	case s.Log == LogEmpty && len(down) > 0:
		return advise(api.RecoverByStart, fmt.Sprintf("node %s lacks the cluster state, and %s down", s.Self, are(down, "is", "are")),
			"start "+list(down), "if no node has its disk, stop all nodes and "+restore)
	case len(logs) == 0:
		return advise(api.RecoverByRestore, "no node has the cluster state", "stop all nodes and "+restore)
	case len(s.Others) == 1 && len(down) == 1:
		r := advise(api.RecoverByTakeover, noQuorum, fmt.Sprintf("when %s is back, run 'sudo bellwether recover' on it", down[0]))
		r.Off = down
		return r
	case votes > len(s.Voters)/2:
		return advise(api.RecoverByWaiting, "a majority of the voters is up, and has yet to elect a leader",
			"wait; if that lasts, see the alarms in 'bellwether status'")
	case len(down) == 0:
		return advise(api.RecoverByWaiting, fmt.Sprintf("all nodes are up, but only %s the cluster state", are(logs, "has", "have")),
			"if that lasts, stop the other nodes and run 'bellwether recover' on "+logs[0])
	case s.Alone:
		return advise(api.RecoverByStart, fmt.Sprintf("%s; node %s serves its own groups alone", noQuorum, s.Self), "start "+list(down), fromLog)
	case s.NeverLed, !s.Active: // it cannot know which groups are still its own
		return advise(api.RecoverByStart, noQuorum, "start "+list(down), fromLog)
	}
	r := advise(api.RecoverAlone, noQuorum, "start "+list(down), fromLog)
	r.Off = down
	return r
}

func (s Situation) isUp(node string) bool {
	_, answers := s.Answers[node]
	return answers || node == s.Self
}

func (s Situation) down() []string {
	return sorted(slices.DeleteFunc(slices.Clone(s.Others), s.isUp))
}

// withLog returns the nodes that are up and have the cluster state.
func (s Situation) withLog() (nodes []string) {
	if s.Log == LogIntact {
		nodes = []string{s.Self}
	}
	for node, a := range s.Answers {
		if a.HasLog {
			nodes = append(nodes, node)
		}
	}
	return sorted(nodes)
}

// leader returns the leader that another node knows; "" if none does.
func (s Situation) leader() (node string) {
	for _, a := range s.Answers {
		node = max(node, a.Leader)
	}
	return node
}

// Verdict returns the gravest one, and a node that gives it.
func (s Situation) Verdict() (v membership.Verdict, by string) {
	for _, node := range s.Others {
		if a := s.Answers[node]; a.Verdict > v {
			v, by = a.Verdict, node
		}
	}
	return v, by
}

func sorted(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// list is "n1, n2 and n3".
func list(names []string) string {
	names = sorted(names)
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// are is a list with the verb that fits its number.
func are(names []string, singular, plural string) string {
	if len(names) == 1 {
		return names[0] + " " + singular
	}
	return list(names) + " " + plural
}

func withoutService(groups []string) string {
	if len(groups) == 1 {
		return "the group of " + groups[0] + " has no service"
	}
	return "the groups of " + list(groups) + " have no service"
}
