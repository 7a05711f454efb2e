package state

import (
	"cmp"
	"slices"
)

// routeTrie maps keys to routes, one byte at each level, so that one descent finds all
// prefixes of a number. As in a tree, versions share what they have in common.
type routeTrie struct {
	label    byte
	edit     uint64 // that may change children in place
	routes   []*Route
	children []routeTrie // by label
}

func (n *routeTrie) child(label byte) *routeTrie {
	for i := range n.children {
		if n.children[i].label == label {
			return &n.children[i]
		}
	}
	return nil
}

// under returns the part of the trie below a key.
func (n *routeTrie) under(key string) routeTrie {
	for i := range len(key) {
		if n = n.child(key[i]); n == nil {
			return routeTrie{}
		}
	}
	return *n
}

// prefixes appends the routes of each prefix of key, the longest first.
func (n *routeTrie) prefixes(found [][]*Route, key string) [][]*Route {
	if key != "" {
		if child := n.child(key[0]); child != nil {
			found = child.prefixes(found, key[1:])
		}
	}
	if len(n.routes) > 0 {
		found = append(found, n.routes)
	}
	return found
}

// each goes through the routes in key order, and reports whether it reached the end.
func (n *routeTrie) each(yield func([]*Route) bool) bool {
	if len(n.routes) > 0 && !yield(n.routes) {
		return false
	}
	for i := range n.children {
		if !n.children[i].each(yield) {
			return false
		}
	}
	return true
}

// set stores the routes of a key, or removes the key if there are none. n must belong to edit.
func (n *routeTrie) set(edit uint64, key string, routes []*Route) {
	if key == "" {
		n.routes = routes
		return
	}
	if n.edit != edit {
		n.edit, n.children = edit, slices.Clone(n.children)
	}
	i, ok := slices.BinarySearchFunc(n.children, key[0], func(c routeTrie, label byte) int { return cmp.Compare(c.label, label) })
	if !ok {
		n.children = insert(n.children, i, routeTrie{label: key[0]})
	}
	child := &n.children[i]
	if child.set(edit, key[1:], routes); len(child.routes) == 0 && len(child.children) == 0 {
		n.children = slices.Delete(n.children, i, i+1)
	}
}
