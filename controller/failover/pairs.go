package failover

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// Pairs chooses a partner for each worker of a kind: two and two where their
// number is even, else each the next one, in a ring; always on another node.
// Workers of which there are two on a node are kept apart, so that nodes back
// each other up as a whole where they are alike. A worker without a fit one is
// left out.
func Pairs(workers []state.Worker) map[string]string {
	rank := map[string]int{} // of each worker on its node
	count := map[string]int{}
	sorted := slices.SortedFunc(slices.Values(workers), func(a, b state.Worker) int { return strings.Compare(a.ID, b.ID) })
	for _, w := range sorted {
		rank[w.ID] = count[w.Node]
		count[w.Node]++
	}
	slices.SortStableFunc(sorted, func(a, b state.Worker) int {
		return cmp.Or(cmp.Compare(rank[a.ID], rank[b.ID]), strings.Compare(a.Node, b.Node))
	})
	out := map[string]string{}
	if len(sorted)%2 == 0 {
		for i := 0; i < len(sorted); i += 2 {
			if a, b := sorted[i], sorted[i+1]; a.Node != b.Node {
				out[a.ID], out[b.ID] = b.ID, a.ID
			}
		}
	}
	for i, w := range sorted {
		for j := 1; j < len(sorted) && out[w.ID] == ""; j++ {
			if next := sorted[(i+j)%len(sorted)]; next.Node != w.Node {
				out[w.ID] = next.ID
			}
		}
	}
	return out
}

// pairs gives each group a standby. A standby that is fit stays, unless the
// group has no records, so that nobody is without one while another copy is made.
func (s *step) pairs() {
	for _, k := range state.Kinds {
		var fit []state.Worker
		for w := range s.State.Workers() {
			if w.Kind == k && s.fit(w) {
				fit = append(fit, w)
			}
		}
		want, load := Pairs(fit), s.standbyLoad(k)
		for w := range s.State.Workers() {
			if g, ok := s.State.Group(w.Group); ok && w.Kind == k && g.Serving != "" && !s.switching(g.ID) {
				s.pair(g, w, want, fit, load)
			}
		}
	}
}

// switching also covers a switch of this step, which a new standby would make fail.
func (s *step) switching(g state.GroupID) bool {
	return s.Busy[g] || slices.ContainsFunc(s.act.Switches, func(sw Switch) bool { return sw.Group == g })
}

// fit reports whether a worker may back others up: it is not drained, nor away
// for long.
func (s *step) fit(w state.Worker) bool {
	return w.Mode != state.Drained && s.Now-s.seen[w.Node] < AwayFor
}

func (s *step) keepsStandby(g state.Group) bool {
	server, _ := s.State.Worker(g.Serving)
	standby, ok := s.State.Worker(g.Standby())
	return ok && s.fit(standby) && standby.Node != server.Node && g.MayHaveRecords()
}

// standbyLoad counts, by standby, the groups of a kind that keep their standby and their users.
func (s *step) standbyLoad(k state.Kind) map[string]int {
	load := map[string]int{}
	for g := range s.State.Groups() {
		if g.Kind == k && s.keepsStandby(g) && !s.State.Draining(g.ID) {
			load[g.Standby()]++
		}
	}
	return load
}

// lessLoaded returns the choice of Pairs, unless a worker that is up backs up fewer groups.
// Otherwise each ring of a growing cluster would end at its first node.
func (s *step) lessLoaded(choice string, server state.Worker, fit []state.Worker, load map[string]int) string {
	for _, w := range fit {
		if load[choice] == 0 {
			break
		}
		if load[w.ID] < load[choice] && w.Node != server.Node && s.node(w.Node).Alive() {
			choice = w.ID
		}
	}
	return choice
}

func (s *step) pair(g state.Group, home state.Worker, want map[string]string, fit []state.Worker, load map[string]int) {
	server, node := s.worker(g.Serving)
	if !node.Alive() {
		return // somebody may have to take over from it as things are
	}
	standby, _ := s.State.Worker(g.Standby())
	var to string
	switch {
	case g.Serving != g.Home && s.fit(home) && home.Node != server.Node:
		to = home.ID // so that it can be given back
	case s.keepsStandby(g):
		return
	default:
		to = want[server.ID]
		if to == "" { // the server itself is not fit
			to = Pairs(append(slices.Clone(fit), server))[server.ID]
		}
		if to = s.lessLoaded(to, server, fit, load); home.Mode != state.Drained {
			load[to]++
		}
	}
	if to == standby.ID || to == "" && standby.ID == "" {
		return
	}
	partner := to
	if to == home.ID {
		partner = server.ID
	}
	if _, n := s.worker(to); to != "" && !n.Alive() || partner == g.Partner {
		return
	}
	if to == "" && g.Serving != g.Home {
		return // its home stays its standby, for want of a better one
	}
	if to == "" && s.Now-s.seen[standby.Node] < AwayFor && standby.Node != server.Node && !s.State.Leaving(standby.Node) {
		return // a drained standby is better than none
	}
	s.act.Commands = append(s.act.Commands, state.Command{SetPartner: &state.SetPartner{Worker: home.ID, Partner: partner}})
}
