package failover

import (
	"cmp"
	"slices"

	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

// addresses moves the service addresses of nodes whose front is gone or whose link has
// failed, that of the trunks from a node that cannot reach them, and those of nodes that are back.
func (s *step) addresses() {
	for n := range s.State.Nodes() {
		if !n.Fronts() {
			continue
		}
		holder := s.State.Holder(n.Name)
		switch relief := s.relief(n, holder); {
		case s.frontGone(holder), s.node(holder).leaves() && !s.hasMore(holder, state.Voicemail):
			if to := s.shelter(n, holder); to != "" {
				s.moveAddress(n.Name, holder, to)
			}
		case relief != "":
			s.moveAddress(n.Name, holder, relief)
		case holder != n.Name && s.returned(n):
			s.moveAddress(n.Name, holder, n.Name)
		}
	}
}

func (s *step) moveAddress(node, from, to string) {
	s.act.Commands = append(s.act.Commands, state.Command{MoveAddress: &state.MoveAddress{Node: node, From: from, To: to}})
}

// relief is the node that is to hold the addresses of n because their holder is up but unfit, or "".
func (s *step) relief(n state.Node, holder string) string {
	from := s.node(holder)
	if !from.FrontAlive() || from.Fitness.Level(fitness.Link, fitness.Front, fitness.Trunk) == fitness.OK {
		return ""
	}
	to := s.shelter(n, holder)
	if there := s.node(to).Fitness; from.Fitness.ShedsAddresses(there) || s.State.CarriesTrunks(n.Name) && from.Fitness.ShedsTrunks(there) {
		return to
	}
	return ""
}

// awayFromTrunks is how badly a node would serve the trunks, if the addresses of n are theirs.
func (s *step) awayFromTrunks(n state.Node, node string) fitness.Level {
	if !s.State.CarriesTrunks(n.Name) {
		return fitness.OK
	}
	return s.node(node).Fitness.Suspected(fitness.Trunk)
}

// frontGone reports whether a node holds its addresses no longer: its front is
// gone, and its workers are, or see it stand still, or have been without it for a while.
func (s *step) frontGone(name string) bool {
	n := s.node(name)
	if !n.FrontOver || n.FrontAge < 0 && s.Now < s.cold {
		return false
	}
	if n.FrontStill && n.Alive() {
		return true
	}
	if n.Reconnecting && s.Now-s.fronts[name] < HeardFor {
		return false
	}
	if s.Now-s.fronts[name] >= FrontAlone || n.Ended {
		return true
	}
	return n.Over && !s.heard(name)
}

// hasMore reports whether a group that a node serves will be moved away, or is
// being moved: its addresses follow.
func (s *step) hasMore(node string, except ...state.Kind) bool {
	for g := range s.State.Groups() {
		server, _ := s.State.Worker(g.Serving)
		if server.Node != node || slices.Contains(except, g.Kind) {
			continue
		}
		failed, tried := s.failed[g.ID]
		if s.Busy[g.ID] || s.able(g) && !s.paused(g) && !(tried && s.Now-failed < RetryAfter) {
			return true
		}
	}
	return false
}

// heard reports whether a worker process that is well hears that of a node.
func (s *step) heard(name string) bool {
	for _, n := range s.Nodes {
		if n.Alive() && n.hears(name) {
			return true
		}
	}
	return false
}

// shelter is the node that is to hold the addresses of a node: of those whose link and front work,
// and that reach its trunks, the one that serves most of its groups, else the one that holds the fewest addresses, and a
// drained one only if there is no other; "" if there is none, or they stay where
// they are.
func (s *step) shelter(n state.Node, not string) string {
	if s.pausedNode(n.Name) {
		return ""
	}
	type candidate struct {
		name          string
		unfit, astray fitness.Level
		drained       int
		serves, held  int
	}
	var all []candidate
	for other := range s.State.Nodes() {
		if other.Name == not || !other.Fronts() || !s.node(other.Name).FrontAlive() || !s.node(other.Name).stays() {
			continue
		}
		c := candidate{name: other.Name}
		c.unfit = s.node(other.Name).Fitness.Suspected(fitness.Link, fitness.Front)
		c.astray = s.awayFromTrunks(n, other.Name)
		if s.drained(other.Name) {
			c.drained = 1
		}
		for range s.State.HeldBy(other.Name) {
			c.held++
		}
		for g := range s.State.Groups() {
			if home, _ := s.State.Worker(g.Home); home.Node == n.Name {
				if server, _ := s.State.Worker(s.serving(g)); server.Node == other.Name {
					c.serves++
				}
			}
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return ""
	}
	return slices.MinFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.unfit, b.unfit), cmp.Compare(a.astray, b.astray), cmp.Compare(a.drained, b.drained), cmp.Compare(b.serves, a.serves), cmp.Compare(a.held, b.held), cmp.Compare(a.name, b.name))
	}).name
}

// drained reports whether an operator took all workers of a node out of service.
func (s *step) drained(node string) bool {
	some := false
	for w := range s.State.Workers() {
		if w.Node == node && w.Mode != state.Drained {
			return false
		}
		some = some || w.Node == node
	}
	return some
}

// serving is who serves a group after this step, or will if nobody does.
func (s *step) serving(g state.Group) string {
	if to, ok := s.moved[g.ID]; ok {
		return to
	}
	if _, n := s.worker(g.Serving); !n.Alive() || s.able(g) && s.relieves(g) {
		return g.Standby()
	}
	return g.Serving
}

// returned reports whether a node can have its addresses again: it is fit, its front has
// been back for a moment and is in no crash loop, and the groups at home there are served there, save
// those of drained workers. A node whose workers are all drained does not get them.
func (s *step) returned(n state.Node) bool {
	home := s.node(n.Name)
	if !home.FrontAlive() || !home.stays() || Manual(s.State, n.Name) || !s.recovered(n.Name) ||
		home.Fitness.Suspected(fitness.Link) >= fitness.Degraded || home.Fitness.Level(fitness.Front) > fitness.OK ||
		s.awayFromTrunks(n, n.Name) > s.awayFromTrunks(n, s.State.Holder(n.Name)) {
		delete(s.settle, n.Name)
		return false
	}
	since, ok := s.settle[n.Name]
	if !ok {
		s.settle[n.Name] = s.Now
		return false
	}
	groups, drained := 0, 0
	for g := range s.State.Groups() {
		home, _ := s.State.Worker(g.Home)
		if home.Node != n.Name {
			continue
		}
		if home.Mode == state.Drained {
			drained++
			continue
		}
		if g.Serving != g.Home && g.Serving != "" {
			return false
		}
		groups++
	}
	if groups == 0 && drained > 0 {
		return false // it is about to be stopped
	}
	if s.Now-since < FrontAlone { // groups came back after a hold-down of their own
		return false
	}
	if s.MayReturn != nil && !s.MayReturn(n.Name) {
		return false
	}
	delete(s.settle, n.Name)
	return true
}

// pausedNode reports whether an operator has paused a worker of a node.
func (s *step) pausedNode(name string) bool {
	for w := range s.State.Workers() {
		if w.Node == name && w.Mode == state.Paused {
			return true
		}
	}
	return false
}
