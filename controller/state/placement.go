package state

import (
	"iter"
	"slices"
	"time"
)

// MaxPlacements is how many of the longest identities fit into one request to the leader.
const MaxPlacements = 30

// RegisterPeriod is how often busy nodes handle a batch of REGISTERs and commit its assignments.
// A batch costs more where it needs requests to the leader and to a standby.
func (s *State) RegisterPeriod() time.Duration {
	if s.nodes.n > 1 {
		return 50 * time.Millisecond
	}
	return 25 * time.Millisecond
}

// Placement is the groups that are reserved for a user who registers.
type Placement struct {
	PCSCF GroupID
	SCSCF GroupID // 0: none was reserved, and the I-CSCF has to find one
}

// MinUser returns the group of kind k whose server has the fewest users,
// adopted ones included, ties by the lowest id; false if there is none. Groups
// that nobody serves or that are drained get no users, and one that is served
// away from home only if all are. extra, if not nil, gives users to count on
// top of the assigned ones.
func (s *State) MinUser(k Kind, extra func(GroupID) int) (GroupID, bool) {
	return minUser(valuesOf(s.groups), k, s.drained, extra)
}

// Candidate is a group that may be given a user.
type Candidate struct {
	Group GroupID
	Users int // of its active worker
}

// Candidates returns the groups among which MinUser chooses, in the order of its preference.
func (s *State) Candidates(k Kind, extra func(GroupID) int) []Candidate {
	return candidates(valuesOf(s.groups), k, s.drained, extra)
}

func (s *State) drained(worker string) bool {
	w, _ := s.Worker(worker)
	return w.Mode == Drained
}

func minUser(groups iter.Seq[Group], k Kind, drained func(worker string) bool, extra func(GroupID) int) (GroupID, bool) {
	all := candidates(groups, k, drained, extra)
	if len(all) == 0 {
		return 0, false
	}
	return all[0].Group, true
}

func candidates(groups iter.Seq[Group], k Kind, drained func(worker string) bool, extra func(GroupID) int) []Candidate {
	users := make(map[string]int) // by active worker
	for g := range groups {
		if g.Kind == k {
			users[g.Serving] += g.Users
			if extra != nil {
				users[g.Serving] += extra(g.ID)
			}
		}
	}
	var all, adopted []Candidate
	for g := range groups {
		switch {
		case g.Kind != k || g.Serving == "" || drained(g.Home):
		case g.Serving == g.Home:
			all = append(all, Candidate{g.ID, users[g.Serving]})
		default:
			adopted = append(adopted, Candidate{g.ID, users[g.Serving]})
		}
	}
	if len(all) == 0 {
		all = adopted
	}
	slices.SortStableFunc(all, func(a, b Candidate) int { return a.Users - b.Users })
	return all
}

// SoleGroup returns the group of kind k if the cluster has no other, and it may be
// given users. A reservation then has nothing to decide.
func (s *State) SoleGroup(k Kind) (Group, bool) {
	var sole Group
	for g := range s.Groups() {
		if g.Kind != k {
			continue
		}
		if sole.ID != 0 {
			return Group{}, false
		}
		sole = g
	}
	return sole, sole.Serving != "" && !s.drained(sole.Home)
}

// ActiveNode returns the node of a group's active worker, or "" if it has none.
func (s *State) ActiveNode(id GroupID) string {
	g, _ := s.Group(id)
	w, _ := s.Worker(g.Serving)
	return w.Node
}

// PrivateIdentity returns the IMPI of the subscriber that has a canonical public identity.
func (s *State) PrivateIdentity(aor string) (string, bool) { return valueAt(s.identities, aor) }
