// Package listing cuts the subscribers of a cluster state into pages, forwards and
// backwards, all of them or those who are registered or have something in common.
//
// It keeps nothing between two pages: a page names the places where it begins and
// ends, and any copy of the state can go on there. Who is there all the time, and has
// what the list is ordered by, is on one page, whatever comes and goes between two of
// them. A text is looked for where the state has an index, at the beginning of IMPIs
// and public identities, and then in everything; who looks decides how much a page
// may cost. Nothing is sorted: an order goes through the state once for each worker,
// or whatever else few have different, and takes who belongs there. It changes
// nothing.
//
// The only error is a place that no page can have named.
package listing

import (
	"errors"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

// ErrPlace means that a place to go on is none that a page has named.
var ErrPlace = errors.New("invalid page cursor")

// End is the place behind everything.
const End = "end"

// Query says which subscribers are wanted. Of After and Before at most one is set.
type Query struct {
	Match      string                      // a part of the IMPI, the name or a public identity, in any case; "": all
	Registered bool                        // only those who have an S-CSCF
	Keep       func(state.Subscriber) bool // what else must be true; nil: nothing
	Order      Order
	Down       bool   // the greatest first
	After      string // Next of a page with the same Match, Order and Down
	Before     string // Prev of such a page, or End
	Limit      int    // subscribers on a page
	Looks      int    // subscribers to look at before a page ends that is not full; 0: all
}

// Page is a part of a list. Its subscribers are shared with the state. Where users are
// ordered by what each of their identities has, a subscriber comes once for each that
// is registered, with no other one.
type Page struct {
	Subscribers []state.Subscriber
	Prev, Next  string // where what comes before, and what follows, begins; "": nothing does
}

// List returns a page.
func List(st *state.State, q Query) (Page, error) {
	l := lister{st: st, q: q, match: strings.ToLower(strings.TrimSpace(q.Match))}
	l.passes = l.order()
	given, before := q.After, false
	if q.Before != "" {
		given, before = q.Before, true
	}
	at, err := l.place(given)
	if err != nil {
		return Page{}, err
	}
	rest := l.walk(at, before != q.Down)
	if !before {
		return Page{l.found, q.After, rest}, nil
	}
	slices.Reverse(l.found)
	page := Page{l.found, rest, q.Before}
	if q.Before == End {
		page.Next = ""
	}
	return page, nil
}

// place is a gap in the list: what is before it has a lesser key in its pass.
type place struct {
	pass int
	key  string
}

// A place is written as the name of its pass, whether it is before or behind an
// entry, and that entry's key.
const before, behind = '<', '>'

func (l *lister) text(pass int, side byte, key string) string {
	return l.passes[pass].name + string(side) + key
}

func (l *lister) place(s string) (place, error) {
	last := place{len(l.passes) - 1, "\xff"}
	switch {
	case s == "" && l.q.Down, s == End && !l.q.Down:
		return last, nil
	case s == "", s == End:
		return place{0, l.passes[0].begin}, nil
	}
	side := strings.IndexAny(s, string([]byte{before, behind}))
	if side < 1 || side == len(s)-1 {
		return place{}, ErrPlace
	}
	name, key := s[:side], s[side+1:]
	i := slices.IndexFunc(l.passes, func(p pass) bool { return p.name >= name })
	switch {
	case l.q.Order == Found && (i < 0 || l.passes[i].name != name):
		return place{}, ErrPlace
	case i < 0: // the worker is gone, or has nobody now
		return last, nil
	case l.passes[i].name != name:
		return place{i, l.passes[i].begin}, nil
	case !strings.HasPrefix(key, l.passes[i].begin):
		return place{}, ErrPlace
	case s[side] == behind:
		key += "\x00"
	}
	return place{i, key}, nil
}

type lister struct {
	st     *state.State
	q      Query
	match  string // in lower case
	passes []pass
	found  []state.Subscriber
	spent  int // of Looks, in parts
}

// A subscriber that is looked at costs as much as some of whom only the worker is.
const (
	look = 4
	skip = 1
)

// walk finds what is wanted from a place on and returns where to go on, "" at the end.
func (l *lister) walk(at place, back bool) (rest string) {
	step, side := 1, byte(before)
	if back {
		step, side = -1, behind
	}
	for i := at.pass; i >= 0 && i < len(l.passes); i += step {
		p := l.passes[i]
		key := p.begin
		if back {
			key += "\xff"
		}
		if i == at.pass {
			key = at.key
		}
		l.each(p, key, back, func(key string, sub state.Subscriber, there bool) bool {
			if !strings.HasPrefix(key, p.begin) {
				return false
			}
			if l.q.Looks > 0 && l.spent >= look*l.q.Looks {
				rest = l.text(i, side, key)
				return false
			}
			if !there {
				l.spent += skip
				return true
			}
			l.spent += look
			if !l.takes(i, key, sub) {
				return true
			}
			if len(l.found) == l.q.Limit {
				rest = l.text(i, side, key)
				return false
			}
			l.found = append(l.found, p.shown(key, sub))
			return true
		})
		if rest != "" {
			break
		}
	}
	return rest
}

// each goes through the tree of a pass from a key on until fn returns false. Who is
// of another group than the pass is about is not there.
func (l *lister) each(p pass, from string, back bool, fn func(key string, sub state.Subscriber, there bool) bool) {
	switch p.tree {
	case identities:
		for aor, impi := range l.st.IdentitiesFrom(from, back) {
			if sub, ok := l.st.Subscriber(impi); !fn(aor, sub, ok) {
				return
			}
		}
	case atPCSCF:
		for aor, g := range l.st.AssignmentsFrom(state.PCSCF, from, back) {
			var sub state.Subscriber
			there := g == p.group
			if there {
				sub, there = l.st.SubscriberByIdentity(aor)
			}
			if !fn(aor, sub, there) {
				return
			}
		}
	case atSCSCF:
		for impi, g := range l.st.AssignmentsFrom(state.SCSCF, from, back) {
			var sub state.Subscriber
			there := p.group == 0 || g == p.group
			if there {
				sub, there = l.st.Subscriber(impi)
			}
			if !fn(impi, sub, there) {
				return
			}
		}
	default:
		for impi, sub := range l.st.SubscribersFrom(from, back) {
			if !fn(impi, sub, true) {
				return
			}
		}
	}
}

// takes reports whether a subscriber who was met under a key belongs there.
func (l *lister) takes(i int, key string, sub state.Subscriber) bool {
	p := l.passes[i]
	if p.begin == "" && !l.matches(sub) {
		return false
	}
	if l.q.Order == Found && l.earlier(i, key, sub) {
		return false
	}
	if l.q.Registered {
		if _, ok := l.st.Assignment(state.SCSCF, sub.IMPI); !ok {
			return false
		}
	}
	return (p.takes == nil || p.takes(key, sub)) && (l.q.Keep == nil || l.q.Keep(sub))
}

// matches reports whether the text is a part of a name of a subscriber. A scheme
// counts only where the text has one.
func (l *lister) matches(sub state.Subscriber) bool {
	if l.match == "" || strings.Contains(strings.ToLower(sub.IMPI), l.match) || strings.Contains(strings.ToLower(sub.Name), l.match) {
		return true
	}
	scheme := strings.Contains(l.match, ":")
	return slices.ContainsFunc(sub.Identities, func(id state.Identity) bool {
		name := id.URI
		if !scheme {
			_, name, _ = strings.Cut(name, ":")
		}
		number, global := strings.CutPrefix(l.match, "+")
		return strings.Contains(strings.ToLower(name), l.match) || global && strings.HasPrefix(name, number) && home.BareMSISDN(id.URI)
	})
}
