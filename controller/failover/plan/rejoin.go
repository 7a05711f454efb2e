package plan

import (
	"cmp"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/failover/membership"
)

// MayRejoin reports whether the cluster has gone on without the data of a stopped node.
func (s Situation) MayRejoin() bool {
	verdict, _ := s.Verdict()
	return s.Superseded || verdict == membership.Outdated || verdict == membership.Overruled
}

// Successor returns a node with the state that a stopped node would copy; "" if none answers.
func (s Situation) Successor() string {
	_, by := s.Verdict()
	return cmp.Or(by, s.leader())
}

// Rejoin returns the recovery in which a stopped node sets its data aside. The operator has to
// name the node if it may hold operators' changes that no restore has given up.
func (s Situation) Rejoin(reason string, next ...string) api.Recovery {
	r := advise(api.RecoverByRejoin, reason, next...)
	d := s.fromCluster()
	if !d.Answers || len(d.Ours) > 0 && !slices.ContainsFunc(d.Theirs, failover.IsRestore) {
		r.Off = []string{s.Self}
	}
	return r
}

// RejoinLoses describes what a stopped node gives up when it rejoins.
func (s Situation) RejoinLoses() string {
	d := s.fromCluster()
	return "messages, mailboxes and " + changesOf(s.Self, d.Ours, d.Answers)
}

// fromCluster returns how a stopped node differs from its cluster. Its own restore is no change
// to keep: the backup still has that.
func (s Situation) fromCluster() membership.Difference {
	if len(s.Differences) == 0 {
		return membership.Difference{Answers: s.Log == LogEmpty || s.Log == LogDamaged} // such a log has nothing to keep
	}
	d := s.Differences[0]
	d.Ours = slices.DeleteFunc(slices.Clone(d.Ours), failover.IsRestore)
	return d
}
