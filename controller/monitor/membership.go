package monitor

import (
	"fmt"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

var (
	descMember        = desc("member", "1 for each node, by its role (voter or non-voter) and its status (active, joining or leaving).", "node", "role", "status")
	descDesiredVoters = desc("voters_desired", "The number of voters that the cluster should have.")
)

// DesiredVoters is how many voters the cluster should have. votes is the Raft configuration.
func DesiredVoters(st *state.State, votes map[string]bool) int {
	if m := st.Membership(); m.Revision > 0 {
		return m.Voters
	}
	return len(votes)
}

// allNodes lists the nodes in any status, sorted.
func allNodes(st *state.State, votes map[string]bool) []string {
	names := slices.Collect(maps.Keys(votes))
	for n := range st.Nodes() {
		names = append(names, n.Name)
	}
	for _, m := range st.Membership().Members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// expectedUp leaves out the nodes that have yet to join, or only have to be deleted.
func expectedUp(st *state.State, votes map[string]bool) []string {
	return slices.DeleteFunc(allNodes(st, votes), func(name string) bool {
		_, registered := st.Node(name)
		return !registered && st.StatusOf(name) != state.MemberActive
	})
}

func membershipAlarms(st *state.State, votes map[string]bool, own string) (out []api.Alarm) {
	voters := 0
	for _, name := range allNodes(st, votes) {
		if votes[name] {
			voters++
		}
		switch st.StatusOf(name) {
		case state.MemberJoining:
			out = append(out, alarm.NodeJoining.Alarm(name, name, "node "+name+" has not finished joining"))
		case state.MemberLeaving:
			out = append(out, alarm.NodeLeaving.Alarm(name, name, "the removal of node "+name+" is not complete"))
		}
	}
	if desired := DesiredVoters(st, votes); voters < desired {
		out = append(out, alarm.TooFewVoters.Alarm("", own, fmt.Sprintf("the cluster has %d of %d voters", voters, desired)))
	}
	return out
}

// withoutRemoved drops the alarms about removed nodes, such as a recent crash.
func withoutRemoved(m state.Membership, alarms []api.Alarm) []api.Alarm {
	return slices.DeleteFunc(alarms, func(al api.Alarm) bool {
		_, revoked := m.Revoked[al.Node]
		_, member := m.Member(al.Node)
		return revoked && !member
	})
}

func collectMembers(s sink, st *state.State, votes map[string]bool) {
	for _, name := range allNodes(st, votes) {
		role, status := "non-voter", string(st.StatusOf(name))
		if votes[name] {
			role = "voter"
		}
		if status == "" {
			status = "active"
		}
		s.gauge(descMember, 1, name, role, status)
	}
	s.gauge(descDesiredVoters, float64(DesiredVoters(st, votes)))
}
