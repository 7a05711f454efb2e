package consensus

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
)

// spreadTimeout is how long a user who need not move waits for the leader; less than T1.
const spreadTimeout = 250 * time.Millisecond

// spread returns the group of a user whose present group is state.Spreading: a new one, or
// the same. Ties go to the first of the nodes near.
func (r *reservations) spread(now time.Time, s *state.State, key reservedUser, from state.GroupID, near []string) state.GroupID {
	full := r.fill.full(now, s, key.kind, r.users)
	targets := slices.DeleteFunc(s.Spread(key.kind).Targets(from, r.users), func(c state.Candidate) bool { return full[c.Group] })
	follows := false
	if key.kind == state.SCSCF {
		targets, follows = r.besidePCSCF(s, key.user, targets)
	}
	rate := s.Number(state.SpreadSetting, state.DefaultSpread)
	if follows {
		rate = 0 // the move of the P-CSCF was within the rate
	}
	if len(targets) == 0 || !r.away.more(now, key.kind, state.SpreadSetting, rate) {
		return from
	}
	to := nearest(s, targets, near)
	r.fill.count(now, to)
	return to
}

// besidePCSCF narrows the S-CSCFs to which a subscriber may move, so that the two workers
// share a node. follows tells that the subscriber's P-CSCF is moving to that node.
func (r *reservations) besidePCSCF(s *state.State, impi string, targets []state.Candidate) (_ []state.Candidate, follows bool) {
	sub, _ := s.Subscriber(impi)
	spread := s.Spread(state.PCSCF)
	for _, id := range sub.Identities {
		assigned, _ := s.Assignment(state.PCSCF, id.URI)
		pcscf := assigned
		if e, ok := r.byUser[reservedUser{state.PCSCF, id.URI}]; ok {
			pcscf = e.Value.(*reservation).group
		}
		if spread.Remaining() > 0 && !spread.IsNew(pcscf) {
			continue // the users whose P-CSCF moves come first
		}
		for _, c := range targets {
			if s.ActiveNode(c.Group) == s.ActiveNode(pcscf) {
				return []state.Candidate{c}, pcscf != assigned
			}
		}
	}
	// A node with a new P-CSCF keeps its room for the users who move there.
	for g := range s.Groups() {
		if g.Kind == state.PCSCF && spread.IsNew(g.ID) {
			targets = slices.DeleteFunc(targets, func(c state.Candidate) bool { return s.ActiveNode(c.Group) == s.ActiveNode(g.ID) })
		}
	}
	return targets, false
}

// reserveOrStay is reserve, except that a user of a group that is state.Spreading stays
// there if no leader answers: a re-registration must not depend on a quorum.
func (c *Controller) reserveOrStay(ctx context.Context, req reserveRequest) (reserveReply, error) {
	s := c.State()
	from, assigned := s.Assignment(req.Kind, req.User)
	if !assigned || !s.Spreading(req.Kind, from) {
		return c.reserve(ctx, req)
	}
	if _, known := c.Leader(); known {
		ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
		defer cancel()
		if reply, err := c.reserve(ctx, req); err == nil {
			return reply, nil
		}
	}
	return reserveReply{Group: from}, nil
}
