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
	routes, _ := s.dial.outgoing.get(match)
	return routes
}

// OutgoingRoutesUnder goes through the matches that begin with a prefix.
func (s *State) OutgoingRoutesUnder(prefix string) iter.Seq2[string, []*Route] {
	return s.dial.outgoing.under(prefix)
}

// MatchRoutes appends the routes of each prefix of a number to found, the longest prefix
// first. Each list is by priority. The caller checks Route.Exact and Route.From.
func (s *State) MatchRoutes(found [][]*Route, incoming bool, number string) [][]*Route {
	root := s.dial.outgoing.root
	if incoming {
		root = s.dial.incoming.root
	}
	if root != nil {
		found, _, _ = root.prefixes(found, number)
	}
	return found
}

// prefixes appends the values whose keys are prefixes of key, in one pass from right to
// left. Every key on the way shortens what can still match; rest is that remainder.
func (n *twig[T]) prefixes(found []T, key string) (_ []T, rest string, done bool) {
	for end := len(n.keys); end > 0 && !done; {
		i, equal := slices.BinarySearch(n.keys[:end], key)
		if !equal {
			i--
		}
		end = i
		if n.children != nil {
			found, key, done = n.children[max(i, 0)].prefixes(found, key)
			continue
		}
		if i < 0 {
			break
		}
		candidate, common := n.keys[i], 0
		for common < min(len(key), len(candidate)) && key[common] == candidate[common] {
			common++
		}
		if common == len(candidate) {
			found = append(found, n.values[i])
			common--
		}
		key, done = key[:max(common, 0)], common < 0
	}
	return found, key, done
}

// NumbersOf goes through the routes of whole international numbers that ring an identity,
// those of groups last. For "" it goes through the international routes to all subscribers.
func (s *State) NumbersOf(identity string) iter.Seq2[string, *Route] {
	return s.dial.numbers.under(identity + " ")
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
	for _, t := range []tree[[]*Route]{p.incoming, p.outgoing} {
		for routes := range t.values() {
			for _, r := range routes {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// routeTables are the routes during a change.
type routeTables struct {
	outgoing, incoming table[[]*Route]
	numbers            table[*Route]
	count              int
}

func (p *dialPlan) changeRoutes(remove, put []Route) *Error {
	t := routeTables{open(p.outgoing), open(p.incoming), open(p.numbers), p.routeCount}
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
		r.Users = slices.Clone(r.Users)
		t.remove(&r)
		if err := t.add(&r); err != nil {
			return err
		}
	}
	p.outgoing, p.incoming, p.numbers, p.routeCount = t.outgoing.fixed(), t.incoming.fixed(), t.numbers.fixed(), t.count
	return nil
}

func (t *routeTables) of(r *Route) *table[[]*Route] {
	if r.Incoming {
		return &t.incoming
	}
	return &t.outgoing
}

func (t *routeTables) remove(r *Route) {
	routes, _ := t.of(r).get(r.key())
	i := slices.IndexFunc(routes, func(other *Route) bool { return other.Trunk == r.Trunk && other.ID() == r.ID() })
	if i < 0 {
		return
	}
	t.count--
	for _, key := range routes[i].numberKeys() {
		t.numbers.remove(key)
	}
	if len(routes) == 1 {
		t.of(r).remove(r.key())
	} else {
		t.of(r).put(r.key(), slices.Concat(routes[:i], routes[i+1:]))
	}
}

func (t *routeTables) add(r *Route) *Error {
	routes, _ := t.of(r).get(r.key())
	switch {
	case t.count == MaxRoutes:
		return refuse(Limit, "the cluster has reached its limit of %d routes", MaxRoutes)
	case len(routes) == maxAlternatives:
		return refuse(Limit, "%s has reached the limit of %d routes", r.Match, maxAlternatives)
	case r.From != "" && r.Trunk != "" && loops(r, routes):
		return refuse(Conflict, "the route would loop: calls to %s from trunk %s would return to that trunk", r.Match, r.From)
	}
	routes = append(slices.Clip(routes), r)
	slices.SortFunc(routes, func(a, b *Route) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), strings.Compare(a.ID(), b.ID()))
	})
	t.of(r).put(r.key(), routes)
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
