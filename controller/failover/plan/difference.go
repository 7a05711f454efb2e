package plan

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// How much of an audit log a plan shows.
const (
	maxChangeKinds   = 6
	maxChangeTargets = 5
)

// undecided returns the differences for which no operator has chosen a state yet.
func (s Situation) undecided() []membership.Difference {
	return slices.DeleteFunc(slices.Clone(s.Differences), func(d membership.Difference) bool {
		return s.Leader != "" && slices.Contains(s.Outdated, d.Node)
	})
}

// withDifferences returns the way to one cluster state. Only the leader's can be kept while all nodes run.
func (s Situation) withDifferences() api.Recovery {
	all := s.undecided()
	other := all[max(slices.IndexFunc(all, func(d membership.Difference) bool { return d.Leads }), 0)]
	var nodes []string
	for _, d := range all {
		nodes = append(nodes, d.Node)
	}
	reason := fmt.Sprintf("the cluster state of %s differs from that of %s", list(nodes), s.Self)
	strangers := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(s.Others, node) })
	keepOurs, keepTheirs := stopAndRecover(s.Self), stopAndRecover(other.Node)
	switch {
	case s.Leader != "" && len(strangers) == 0:
		r := advise(api.RecoverByKeeping, reason, "run 'sudo bellwether recover' on "+list(nodes))
		r.Off = sorted(nodes)
		if len(s.Outages) > 0 {
			r.Next = append(r.Next, fmt.Sprintf("until then %s; if that has to end sooner, %s here", withoutService(groupsOf(s.Outages)), again))
		}
		return r
	case s.Leader != "":
		keepOurs = fmt.Sprintf("stop %s, and run 'sudo bellwether recover' there", list(strangers))
	case other.Leads:
		keepTheirs = "run 'bellwether recover' on " + other.Node
	}
	return advise(api.RecoverByChoice, reason,
		fmt.Sprintf("to keep the state of %s, %s; that loses %s", s.Self, keepOurs, changesOf(other.Node, other.Theirs, other.Answers)),
		fmt.Sprintf("to keep the state of %s, %s; that loses %s", other.Node, keepTheirs, changesOf(s.Self, other.Ours, other.Answers)))
}

func groupsOf(outages []Outage) (groups []string) {
	for _, o := range outages {
		groups = append(groups, o.Group)
	}
	return groups
}

func stopAndRecover(node string) string {
	return "stop all nodes, and run 'sudo bellwether recover' on " + node
}

// keepState takes the nodes that differ out of Raft. They stop when they hear of that, and can rejoin.
func (m *maker) keepState() {
	leader := m.v.Leader
	for _, d := range m.p.situation.undecided() {
		m.step(Step{Remove: &Remove{Controller: d.Node}}, "keep the state of %s, and have %s stop until it rejoins", leader, d.Node)
		m.lose("%s", changesOf(d.Node, d.Theirs, d.Answers))
		m.warn("to keep the state of %s instead, %s; that loses %s", d.Node, stopAndRecover(d.Node), changesOf(leader, d.Ours, d.Answers))
	}
}

// changesOf describes what only a node has. The audit log lacks what phones have changed.
func changesOf(node string, entries []state.AuditEntry, known bool) string {
	text := "the changes that only " + node + " has"
	switch {
	case !known:
		return text + ", which cannot be listed without an answer from the other side"
	case len(entries) == 0:
		return text + ", none of them an operator's"
	}
	var kinds []string
	targets := map[string][]string{}
	for _, e := range entries {
		if !slices.Contains(kinds, e.What) {
			kinds = append(kinds, e.What)
		}
		if e.Target != "" && !slices.Contains(targets[e.What], e.Target) {
			targets[e.What] = append(targets[e.What], e.Target)
		}
	}
	for i, kind := range kinds {
		if len(targets[kind]) > 0 {
			kinds[i] += " (" + firstOf(targets[kind], maxChangeTargets) + ")"
		}
	}
	return text + ": " + firstOf(kinds, maxChangeKinds)
}

// firstOf is "a, b and 3 more".
func firstOf(items []string, limit int) string {
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:limit], ", "), len(items)-limit)
}
