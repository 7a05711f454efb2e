package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// RouteCount is the number of routes.
func (s *State) RouteCount() int { return s.dial.routeCount }

// Routes goes through the incoming and then the outgoing routes, by match and priority.
func (s *State) Routes() iter.Seq[*Route] { return s.dial.routes }

// OutgoingRoutes returns the outgoing routes with exactly this match, by priority.
func (s *State) OutgoingRoutes(match string) []*Route {
	return s.dial.outgoing.under(match).routes
}

// OutgoingRoutesUnder goes through the matches that begin with a prefix.
func (s *State) OutgoingRoutesUnder(prefix string) iter.Seq[[]*Route] {
	under := s.dial.outgoing.under(prefix)
	return func(yield func([]*Route) bool) { under.each(yield) }
}

// MatchRoutes appends the routes of each prefix of a number to found, the longest prefix
// first. Each list is by priority. The caller checks Route.Exact and Route.From.
func (s *State) MatchRoutes(found [][]*Route, incoming bool, number string) [][]*Route {
	if incoming {
		return s.dial.incoming.prefixes(found, number)
	}
	return s.dial.outgoing.prefixes(found, number)
}

// NumbersOf goes through the routes of whole international numbers that ring an identity,
// those of groups last. For "" it goes through the international routes to all subscribers.
func (s *State) NumbersOf(identity string) iter.Seq2[string, *Route] {
	return func(yield func(string, *Route) bool) {
		for key, r := range entriesUnder(s.dial.numbers, identity+" ") {
			if !s.Lapsed(r, identity) && !yield(key, r) {
				return
			}
		}
	}
}

// numberKeys returns the route's keys in the index of NumbersOf.
func (r *Route) numberKeys() (keys []string) {
	switch {
	case r.Match[0] != '+':
	case r.Subscribers:
		keys = append(keys, " "+r.ID())
	case r.Exact():
		for _, user := range r.Users {
			keys = append(keys, user+" "+string(rune('a'+len(r.Users)))+r.ID())
		}
	}
	return keys
}

func (p *dialPlan) routes(yield func(*Route) bool) {
	all := func(routes []*Route) bool {
		for _, r := range routes {
			if !yield(r) {
				return false
			}
		}
		return true
	}
	if p.incoming.each(all) {
		p.outgoing.each(all)
	}
}

// routeTables are the routes during a change.
type routeTables struct {
	edit               uint64
	outgoing, incoming routeTrie
	numbers            table[*Route]
	count              int
}

func (p *dialPlan) changeRoutes(remove, put []Route) *Error {
	t := routeTables{edits.Add(1), p.outgoing, p.incoming, open(p.numbers), p.routeCount}
	for i := range remove {
		t.remove(&remove[i])
	}
	for _, r := range put {
		for _, name := range []*string{&r.Trunk, &r.From} {
			if i, ok := p.findTrunk(*name); ok {
				*name = p.trunks[i].Name // shares the memory
			} else if *name != "" {
				return unknownTrunk(*name)
			}
		}
		r.Users, r.Holders = slices.Clone(r.Users), slices.Clone(r.Holders)
		t.remove(&r)
		if err := t.add(&r); err != nil {
			return err
		}
	}
	p.outgoing, p.incoming, p.numbers, p.routeCount = t.outgoing, t.incoming, t.numbers.fixed(), t.count
	return nil
}

func (t *routeTables) of(r *Route) *routeTrie {
	if r.Incoming {
		return &t.incoming
	}
	return &t.outgoing
}

func (t *routeTables) remove(r *Route) {
	routes := t.of(r).under(r.key()).routes
	i := slices.IndexFunc(routes, func(other *Route) bool { return other.Trunk == r.Trunk && other.ID() == r.ID() })
	if i < 0 {
		return
	}
	t.count--
	for _, key := range routes[i].numberKeys() {
		t.numbers.remove(key)
	}
	t.of(r).set(t.edit, r.key(), slices.Concat(routes[:i], routes[i+1:]))
}

func (t *routeTables) add(r *Route) *Error {
	routes := t.of(r).under(r.key()).routes
	switch {
	case t.count == MaxRoutes:
		return refuse(Limit, "the cluster has reached its limit of %d routes", MaxRoutes)
	case len(routes) == maxAlternatives:
		return refuse(Limit, "%s has reached the limit of %d routes", r.Match, maxAlternatives)
	case r.forwards() && t.forwardsInCircle(r):
		return refuse(Conflict, "the route would loop: calls to %s would be forwarded to that number", r.Match)
	case r.From != "" && r.Trunk != "" && !r.forwards() && loops(r, routes):
		return refuse(Conflict, "the route would loop: calls to %s from trunk %s would return to that trunk", r.Match, r.From)
	}
	routes = append(slices.Clip(routes), r)
	slices.SortFunc(routes, func(a, b *Route) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), strings.Compare(a.ID(), b.ID()))
	})
	t.of(r).set(t.edit, r.key(), routes)
	t.count++
	for _, key := range r.numberKeys() {
		t.numbers.put(key, r)
	}
	return nil
}

// loops reports whether r and other routes for the same numbers lead back to r's source.
func loops(r *Route, others []*Route) bool {
	reached := []string{r.Trunk}
	for i := 0; i < len(reached); i++ {
		for _, next := range others {
			if next.From == reached[i] && next.Trunk != "" && !slices.Contains(reached, next.Trunk) {
				reached = append(reached, next.Trunk)
			}
		}
	}
	return slices.Contains(reached, r.From)
}
