package state

import (
	"slices"
	"strconv"
)

const (
	// SpreadSetting is how many users of each kind move to new workers in a second, as they
	// register, 0 to 1,000,000.
	SpreadSetting = "ha.spread_per_second"
	// DefaultSpread is the value of SpreadSetting where it is not set.
	DefaultSpread = 100
	// SpreadVersion is the first schema in which a new worker starts a Spread.
	SpreadVersion = 3
	// ArrivalSlack is how many users, beyond a tenth, a worker may have more than the one
	// with the fewest under PlaceByArrival.
	ArrivalSlack = 100

	// firstNewSetting, followed by a kind, holds the id of the first new group during a Spread.
	firstNewSetting = "spread."
)

// Spread is the move of registered users to the new groups of one kind. It starts when a
// worker is added, and ends for good when no group has users to give. Users move only to a
// younger group, so none can move back. The zero value moves nobody.
//
// The argument reserved of its methods holds the users to count on top of the assigned ones.
type Spread struct {
	groups   []Group // that are not drained, oldest first
	firstNew GroupID
	mean     int // a group with more users gives some
	goal     int // a new group with fewer users takes some
}

// Spread returns the spread of a kind, paused or not.
func (s *State) Spread(k Kind) Spread { return spreadOf(k, s.settings, s.groups, s.workers) }

func firstNew(k Kind, settings tree[string]) GroupID {
	text, ok := valueAt(settings, firstNewSetting+string(k))
	if !ok {
		return 0
	}
	id, _ := strconv.ParseUint(text, 10, 32)
	return GroupID(id)
}

func spreadOf(k Kind, settings tree[string], groups tree[Group], workers tree[Worker]) Spread {
	first := firstNew(k, settings)
	if first == 0 {
		return Spread{}
	}
	sp, users, old := Spread{firstNew: first}, 0, 0
	for g := range valuesOf(groups) {
		if g.Kind != k {
			continue
		}
		if home, _ := valueAt(workers, g.Home); home.Mode != Drained {
			sp.groups, users = append(sp.groups, g), users+g.Users
			if g.ID < first {
				old++
			}
		}
	}
	n := max(1, len(sp.groups))
	sp.mean, sp.goal = users/n, users/n
	if policy, _ := valueAt(settings, PlacementSetting); policy == PlaceByArrival {
		// Each old group keeps as many as that policy allows: goal + goal/10 + ArrivalSlack.
		sp.goal = 10 * (users - old*ArrivalSlack) / (10*n + old)
	}
	return sp
}

// IsNew reports whether a group is among those that the spread fills.
func (sp Spread) IsNew(id GroupID) bool { return sp.firstNew != 0 && id >= sp.firstNew }

// Targets returns the groups to which a user of a group may move, those with the fewest users first.
func (sp Spread) Targets(from GroupID, reserved map[GroupID]int) (targets []Candidate) {
	gives := false
	for _, g := range sp.groups {
		switch users := g.Users + reserved[g.ID]; {
		case g.ID == from:
			gives = users > sp.mean
		case gives && sp.IsNew(g.ID) && users < sp.goal:
			targets = append(targets, Candidate{g.ID, users})
		}
	}
	slices.SortStableFunc(targets, func(a, b Candidate) int { return a.Users - b.Users })
	return targets
}

// Remaining returns how many users have yet to move.
func (sp Spread) Remaining() (n int) {
	surplus := 0
	for _, g := range sp.groups {
		surplus += max(0, g.Users-sp.mean)
		if sp.IsNew(g.ID) {
			taken := min(surplus, max(0, sp.goal-g.Users))
			n, surplus = n+taken, surplus-taken
		}
	}
	return n
}

// SpreadPause returns why no user may move to a new worker now, or "".
func (s *State) SpreadPause() string {
	if s.Number(SpreadSetting, DefaultSpread) == 0 {
		return SpreadSetting + " is 0"
	}
	for g := range s.Groups() {
		switch {
		case !g.Kind.Is(Assigned):
		case s.drained(g.Home):
			if g.Users > 0 {
				return "worker " + g.Home + " is being drained"
			}
		case g.Serving != g.Home:
			return "worker " + g.Home + " is down or failed over"
		case g.Standby() != "" && !g.Synced:
			return "the standby of worker " + g.Home + " is not in sync"
		case s.Holder(s.ActiveNode(g.ID)) != s.ActiveNode(g.ID):
			// Phones retransmit then, and an INVITE that reaches both the old and the new P-CSCF gets 482.
			return "the service address of node " + s.ActiveNode(g.ID) + " is failed over"
		}
	}
	return ""
}

// Spreading reports whether users of a group may move to a new group as they register now.
func (s *State) Spreading(k Kind, id GroupID) bool {
	return len(s.Spread(k).Targets(id, nil)) > 0 && s.SpreadPause() == ""
}

// startSpread notes a new group. If a spread is under way, the group joins it.
func (c *change) startSpread(k Kind, id GroupID) {
	if c.s.Schema() >= SpreadVersion && k.Is(Assigned) && firstNew(k, c.settings.tree) == 0 {
		c.settings.put(firstNewSetting+string(k), strconv.FormatUint(uint64(id), 10))
	}
}

// endSpreads ends each spread that has nobody left to move.
func (c *change) endSpreads() {
	for _, k := range [...]Kind{PCSCF, SCSCF} {
		if sp := spreadOf(k, c.settings.tree, c.groups.tree, c.workers.tree); sp.firstNew != 0 && sp.Remaining() == 0 {
			c.settings.remove(firstNewSetting + string(k))
		}
	}
}

// spreads reports whether a spread allows an Assign to move a user. The leader has checked
// the rate and the pauses when it reserved the group.
func (c *change) spreads(from, to Group) bool {
	first := firstNew(to.Kind, c.settings.tree)
	return first != 0 && to.ID >= first && to.ID > from.ID
}
