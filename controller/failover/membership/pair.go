package membership

import (
	"slices"

	"bellwether/controller/state"
)

// WaitSetting says whether the only voter of two nodes waits at its start until the other answers. The default is "on".
const WaitSetting = "ha.wait_for_all"

// Waits reports whether WaitSetting is on. Nobody can have taken over a cluster that is not founded yet.
func Waits(st *state.State) bool {
	v, _ := st.Setting(WaitSetting)
	return v != "off" && st.ClusterID() != ""
}

// Peer returns the other member of a cluster of two.
func Peer(m state.Membership, self string) (state.Member, bool) {
	others := filter(m.Members, func(o state.Member) bool { return o.Name != self })
	if len(m.Members) != 2 || len(others) != 1 {
		return state.Member{}, false
	}
	return others[0], true
}

// MustHandOver reports whether a node has to hand over its vote before it stops.
// votes is the Raft configuration.
func MustHandOver(st *state.State, votes map[string]bool, node string) bool {
	m := st.Membership()
	return votes[node] && len(votes) > 1 && (m.Voters == 1 || len(m.Members) == 2)
}

// Successor returns the node that can vote in the place of another; "" if none can.
func (v View) Successor(node string) string {
	able := filter(without(v.Servers, node), func(s Server) bool { return s.Listed && s.Status == state.MemberActive && s.up() })
	if voters := filter(able, func(s Server) bool { return s.Voter }); len(voters) > 0 {
		able = voters
	}
	if len(able) == 0 {
		return ""
	}
	return slices.MinFunc(able, byFitness).Name
}

// handOver promotes a successor of v.Stopping, makes that one the leader, and demotes v.Stopping.
func (v View) handOver(voters []Server) Step {
	name, why := v.Successor(v.Stopping), v.Stopping+" hands over its vote"
	i := slices.IndexFunc(v.Servers, func(s Server) bool { return s.Name == name })
	switch others := without(voters, v.Stopping); {
	case i < 0 || len(others) == len(voters):
	case len(others) == 0 && v.Servers[i].ready():
		return Step{Promote, name, why}
	case !quorate(others):
	case v.Leader == v.Stopping:
		return Step{Transfer, name, why}
	default:
		return Step{Demote, v.Stopping, why}
	}
	return Step{}
}
