package state

import (
	"reflect"
	"slices"
	"strings"
)

// maxRoutingChanges is the number of changed keys from which they are not listed.
const maxRoutingChanges = 2000

// RoutingChanges is what differs between two states for the way of a call. Registrations, names
// and workers are no part of it.
type RoutingChanges struct {
	All        bool     // anything may differ, and the other fields are incomplete
	Outgoing   bool     // an outgoing route, the settings of a trunk, or the default class
	Identities []string // whose holder, barring, LockedOut, class, services, mailbox or attendant differ
	Numbers    []string // whose incoming routes, group, room or hours differ, or that a trunk has got or lost
}

// None reports whether all calls go the same way in both states.
func (c RoutingChanges) None() bool {
	return !c.All && !c.Outgoing && len(c.Identities)+len(c.Numbers) == 0
}

// RoutingChangesSince compares two states. It skips what they share, so its time grows with the
// changes between them.
func (s *State) RoutingChangesSince(old *State) (c RoutingChanges) {
	if s.schema != old.schema || s.psis.root != old.psis.root || s.wildcards.root != old.wildcards.root || !slices.EqualFunc(s.dial.trunks, old.dial.trunks, sameName) {
		return RoutingChanges{All: true}
	}
	for i, now := range s.dial.trunks {
		was := old.dial.trunks[i]
		c.Outgoing = c.Outgoing || was != now
		if was.Number != now.Number {
			c.Numbers = append(c.Numbers, was.Number, now.Number)
		}
	}
	more := func() bool {
		c.All = c.All || len(c.Identities)+len(c.Numbers) > maxRoutingChanges
		return !c.All
	}
	addUser := func(impi string) bool {
		for _, st := range []*State{old, s} {
			sub, _ := st.Subscription(impi)
			for _, id := range sub.Identities {
				c.Identities = append(c.Identities, id.URI)
			}
		}
		return more()
	}
	diffTrees(old.settings, s.settings, equal, func(name string) bool {
		switch name {
		case BurstSetting, MaxCallsSetting, MaxMinutesSetting: // they change the way of no call
		case ClassSetting:
			c.Outgoing = true
		default:
			c.All = c.All || strings.HasPrefix(name, "dial.") || name == DomainSetting
		}
		return more()
	})
	diffTrees(old.subscribers, s.subscribers, sameLine, addUser)
	diffTrees(old.dial.callers, s.dial.callers, deepEqual, addUser)
	diffTrees(old.dial.mmtel, s.dial.mmtel, deepEqual, addUser)
	diffTrees(old.services, s.services, equal, func(identity string) bool {
		c.Identities = append(c.Identities, identity)
		impi, _ := s.PrivateIdentity(identity) // whose other identities share the mailbox
		return addUser(impi)
	})
	diffTrees(old.dial.extensions, s.dial.extensions, deepEqual, func(number string) bool {
		c.Numbers = append(c.Numbers, number)
		return more()
	})
	diffTries(old.dial.incoming, s.dial.incoming, func(r *Route) bool {
		c.Numbers = append(c.Numbers, r.Match)
		c.All = c.All || !r.Exact() || r.Subscribers
		return more()
	})
	diffTries(old.dial.outgoing, s.dial.outgoing, func(*Route) bool {
		c.Outgoing = true
		return false
	})
	return c
}

func equal[T comparable](a, b T) bool { return a == b }

func deepEqual[T any](a, b T) bool { return reflect.DeepEqual(a, b) }

func sameName(a, b *Trunk) bool { return a.Name == b.Name }

// sameLine reports whether two versions of a subscriber have the same holder and identities, and
// are both locked out, or neither.
func sameLine(a, b kept) bool {
	if a == b {
		return true
	}
	first, second := a.subscriber(false), b.subscriber(false)
	return first.Holder() == second.Holder() && slices.Equal(first.Identities, second.Identities) && a.lockedOut() == b.lockedOut()
}

// diffTrees yields each key that only one tree has, or whose values differ, until yield returns false.
func diffTrees[T any](a, b tree[T], same func(T, T) bool, yield func(key string) bool) {
	left, right := unsharedLeaves(a.root, b.root)
	var i, j int // in the first leaf of each
	for len(left)+len(right) > 0 {
		if len(left) > 0 && i == len(left[0].keys) {
			left, i = left[1:], 0
			continue
		}
		if len(right) > 0 && j == len(right[0].keys) {
			right, j = right[1:], 0
			continue
		}
		key, differs := "", true
		switch {
		case len(right) == 0 || len(left) > 0 && left[0].keys[i] < right[0].keys[j]:
			key = left[0].keys[i]
			i++
		case len(left) == 0 || right[0].keys[j] < left[0].keys[i]:
			key = right[0].keys[j]
			j++
		default:
			key, differs = left[0].keys[i], !same(left[0].values[i], right[0].values[j])
			i++
			j++
		}
		if differs && !yield(key) {
			return
		}
	}
}

// unsharedLeaves returns the leaves below each of two roots that the other lacks, in order.
func unsharedLeaves[T any](a, b *twig[T]) (left, right []*twig[T]) {
	if a == b {
		return nil, nil
	}
	if a != nil {
		left = []*twig[T]{a}
	}
	if b != nil {
		right = []*twig[T]{b}
	}
	for level := max(heightOf(a), heightOf(b)); level > 0; level-- {
		left, right = descend(left, level), descend(right, level)
		seen := make(map[*twig[T]]int, len(left))
		for _, n := range slices.Concat(left, right) {
			seen[n]++
		}
		shared := func(n *twig[T]) bool { return seen[n] > 1 }
		left, right = slices.DeleteFunc(left, shared), slices.DeleteFunc(right, shared)
	}
	return left, right
}

// heightOf is 0 for a leaf. All leaves of a tree have the same depth.
func heightOf[T any](n *twig[T]) (height int) {
	for ; n != nil && n.children != nil; n = n.children[0] {
		height++
	}
	return height
}

// descend replaces the nodes of one level by their children, if they have a height.
func descend[T any](nodes []*twig[T], height int) (children []*twig[T]) {
	if len(nodes) == 0 || heightOf(nodes[0]) != height {
		return nodes
	}
	for _, n := range nodes {
		children = append(children, n.children...)
	}
	return children
}

// diffTries yields each route that only one trie has, and reports whether it reached the end.
func diffTries(a, b routeTrie, yield func(*Route) bool) bool {
	for _, r := range a.routes {
		if !slices.Contains(b.routes, r) && !yield(r) {
			return false
		}
	}
	for _, r := range b.routes {
		if !slices.Contains(a.routes, r) && !yield(r) {
			return false
		}
	}
	if len(a.children) > 0 && len(a.children) == len(b.children) && &a.children[0] == &b.children[0] {
		return true
	}
	for _, child := range a.children {
		var other routeTrie
		if found := b.child(child.label); found != nil {
			other = *found
		}
		if !diffTries(child, other, yield) {
			return false
		}
	}
	for _, child := range b.children {
		if a.child(child.label) == nil && !child.each(func(routes []*Route) bool { return diffTries(routeTrie{}, routeTrie{routes: routes}, yield) }) {
			return false
		}
	}
	return true
}
