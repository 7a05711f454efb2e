package consensus

import (
	"slices"
	"time"

	"bellwether/controller/state"
)

// place reserves a P-CSCF for a public identity whose REGISTER arrived at a node. If
// the subscriber has no S-CSCF, it reserves one too. As far as the policy leaves a
// choice, the two share a node, and then that node is the one of the arrival.
func (r *reservations) place(now time.Time, s *state.State, aor, arrival string) (p state.Placement, err error) {
	r.expire(now)
	impi, subscribed := s.PrivateIdentity(aor)
	nodes := r.scscfNodes(now, s, impi)
	if slices.Contains(nodes, arrival) {
		nodes = slices.Insert(nodes, 0, arrival)
	}
	if p.PCSCF, err = r.take(now, s, state.PCSCF, aor, append(nodes, arrival)...); err != nil {
		return p, err
	}
	if _, assigned := s.Assignment(state.SCSCF, impi); subscribed && !assigned {
		// If no S-CSCF is available, the I-CSCF asks again and answers the phone.
		p.SCSCF, _ = r.take(now, s, state.SCSCF, impi, s.ActiveNode(p.PCSCF))
	}
	return p, nil
}

// scscfNodes returns the node of a subscriber's S-CSCF, or else the nodes of those that it may get.
func (r *reservations) scscfNodes(now time.Time, s *state.State, impi string) (nodes []string) {
	if g, ok := s.Settled(state.SCSCF, impi); ok {
		return []string{s.ActiveNode(g)}
	}
	if e, ok := r.byUser[reservedUser{state.SCSCF, impi}]; ok {
		return []string{s.ActiveNode(e.Value.(*reservation).group)}
	}
	for _, c := range r.allowed(now, s, state.SCSCF, false) {
		nodes = append(nodes, s.ActiveNode(c.Group))
	}
	return nodes
}

// allowed returns the groups that the policy allows for one more user, those with the
// fewest users first. A user who moves from another group always goes by min-user.
func (r *reservations) allowed(now time.Time, s *state.State, k state.Kind, moves bool) []state.Candidate {
	full := r.fill.full(now, s, k, r.users)
	all := s.Candidates(k, func(id state.GroupID) int {
		if full[id] {
			return r.users[id] + tooMany
		}
		return r.users[id]
	})
	if len(all) == 0 {
		return nil
	}
	most := all[0].Users
	if policy, _ := s.Setting(state.PlacementSetting); policy == state.PlaceByArrival && !moves {
		most += most/10 + state.ArrivalSlack
	}
	return slices.DeleteFunc(all, func(c state.Candidate) bool { return c.Users > most })
}

// nearest returns a candidate on the first of the nodes that has one, or else the first candidate.
func nearest(s *state.State, candidates []state.Candidate, nodes []string) state.GroupID {
	for _, node := range nodes {
		for _, c := range candidates {
			if s.ActiveNode(c.Group) == node {
				return c.Group
			}
		}
	}
	return candidates[0].Group
}
