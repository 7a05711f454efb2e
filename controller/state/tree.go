package state

import (
	"iter"
	"slices"
	"strings"
	"sync/atomic"
)

// maxNode is how many entries a node of a tree has at most. A change copies the
// nodes on its way, so more would cost time, and fewer memory.
const maxNode = 48

// smallLeaf is up to how many entries a scan is faster than a binary search.
const smallLeaf = 16

// tree is a sorted map that never changes: a B+ tree whose versions share what
// they have in common. The zero value is empty.
//
// Every package that imports a State would compile each method of tree and twig again, for each T.
// So they have none, and no method of State names a table.
type tree[T any] struct {
	root *twig[T] // nil: empty
	n    int
}

// twig is a node of a tree. A leaf has values; any other one has children, and of
// each the least key, or, of the first one, one that is not greater.
type twig[T any] struct {
	edit     uint64 // that may change it; all others copy it
	keys     []string
	values   []T
	children []*twig[T]
}

// valueAt returns what is under a key.
func valueAt[T any](t tree[T], key string) (v T, ok bool) {
	if leaf, i := findLeaf(t, key); leaf != nil {
		return leaf.values[i], true
	}
	return v, false
}

// ownKey returns the tree's own copy of a key, so that others need not keep theirs.
func ownKey[T any](t tree[T], key string) (string, bool) {
	if leaf, i := findLeaf(t, key); leaf != nil {
		return leaf.keys[i], true
	}
	return "", false
}

// keyOwner returns a function like ownKey that needs no search for the key after the previous
// one. It returns a copy of a key that the tree lacks.
func keyOwner[T any](t tree[T]) func(key string) string {
	var following []string
	return func(key string) string {
		if len(following) == 0 || following[0] != key {
			leaf, i := findLeaf(t, key)
			if leaf == nil {
				return strings.Clone(key)
			}
			following = leaf.keys[i:]
		}
		key, following = following[0], following[1:]
		return key
	}
}

// findLeaf returns the leaf with a key, and where it is there; nil: nowhere.
func findLeaf[T any](t tree[T], key string) (leaf *twig[T], at int) {
	n := t.root
	if n == nil {
		return nil, 0
	}
	for n.children != nil {
		n = n.children[childIndex(n.keys, key)]
	}
	if len(n.keys) <= smallLeaf {
		if i := slices.Index(n.keys, key); i >= 0 {
			return n, i
		}
		return nil, 0
	}
	if i, ok := slices.BinarySearch(n.keys, key); ok {
		return n, i
	}
	return nil, 0
}

// childIndex is the place of the child that a key belongs to.
func childIndex(keys []string, key string) int {
	i, ok := slices.BinarySearch(keys[1:], key)
	if ok {
		i++
	}
	return i
}

// entriesOf goes through the entries in order.
func entriesOf[T any](t tree[T]) iter.Seq2[string, T] { return entriesFrom(t, "") }

// entriesUnder goes through those whose keys have a prefix.
func entriesUnder[T any](t tree[T], prefix string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for k, v := range entriesFrom(t, prefix) {
			if !strings.HasPrefix(k, prefix) || !yield(k, v) {
				return
			}
		}
	}
}

// valuesOf goes through the values in the order of their keys.
func valuesOf[T any](t tree[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, v := range entriesOf(t) {
			if !yield(v) {
				return
			}
		}
	}
}

// entriesFrom goes through the entries whose keys are not less than a key.
// It passes yield to no generic function, or an importer would not know that yield does not escape.
func entriesFrom[T any](t tree[T], key string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for from, more := key, t.root != nil; more; {
			var keys []string
			var values []T
			keys, values, from, more = leafFrom(t.root, from)
			for i, k := range keys {
				if !yield(k, values[i]) {
					return
				}
			}
		}
	}
}

// leafFrom returns the entries of a key's leaf from that key on, and, if there are more leaves,
// the key at which the next one begins.
func leafFrom[T any](n *twig[T], key string) (keys []string, values []T, next string, more bool) {
	for n.children != nil {
		i := childIndex(n.keys, key)
		if i+1 < len(n.keys) {
			next, more = n.keys[i+1], true
		}
		n = n.children[i]
	}
	i, _ := slices.BinarySearch(n.keys, key)
	return n.keys[i:], n.values[i:], next, more
}

// entriesBefore goes through the entries whose keys are less than a key, the greatest
// first.
func entriesBefore[T any](t tree[T], key string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		if t.root != nil {
			twigBefore(t.root, key, yield)
		}
	}
}

func twigBefore[T any](n *twig[T], key string, yield func(string, T) bool) bool {
	if n.children != nil {
		for i := childIndex(n.keys, key); i >= 0; i-- {
			if !twigBefore(n.children[i], key, yield) {
				return false
			}
		}
		return true
	}
	i, _ := slices.BinarySearch(n.keys, key)
	for i--; i >= 0; i-- {
		if !yield(n.keys[i], n.values[i]) {
			return false
		}
	}
	return true
}

// firstEntry returns the entry with the least key.
func firstEntry[T any](t tree[T]) (key string, v T) {
	for k, v := range entriesOf(t) {
		return k, v
	}
	return "", v
}

// lastEntry returns the entry with the greatest key.
func lastEntry[T any](t tree[T]) (key string, v T) {
	n := t.root
	if n == nil {
		return "", v
	}
	for n.children != nil {
		n = n.children[len(n.children)-1]
	}
	i := len(n.keys) - 1
	return n.keys[i], n.values[i]
}

// table is a tree in the making. A copy of its tree is a version that stays as it
// is only if nothing more is changed in the table.
type table[T any] struct {
	tree[T]
	edit uint64
}

var edits atomic.Uint64

// open begins to change a tree, which itself stays as it is.
func open[T any](t tree[T]) table[T] { return table[T]{tree: t, edit: edits.Add(1)} }

func (t *table[T]) len() int { return t.n }

func (t *table[T]) get(key string) (T, bool) { return valueAt(t.tree, key) }

// fixed returns the tree as it is now, whatever is changed later.
func (t *table[T]) fixed() tree[T] {
	t.edit = edits.Add(1)
	return t.tree
}

func (t *table[T]) put(key string, v T) {
	if t.root == nil {
		t.root = &twig[T]{edit: t.edit}
	}
	t.root = editable(t.root, t.edit)
	added, right := putInTwig(t.root, t.edit, key, v)
	if added {
		t.n++
	}
	if right != nil {
		t.root = &twig[T]{edit: t.edit, keys: []string{t.root.keys[0], right.keys[0]}, children: []*twig[T]{t.root, right}}
	}
}

// add puts a new key, or else returns the key's value and false. Keys that come in order
// need no search.
func (t *table[T]) add(key string, v T) (existing T, added bool) {
	n := t.root
	for n != nil && n.children != nil {
		n = n.children[len(n.children)-1]
	}
	if n != nil && n.edit == t.edit && len(n.keys) < maxNode && n.keys[len(n.keys)-1] < key {
		room := maxNode - len(n.keys)
		n.keys, n.values = append(slices.Grow(n.keys, room), key), append(slices.Grow(n.values, room), v)
		t.n++
		return existing, true
	}
	existing, found := t.get(key)
	if !found {
		t.put(key, v)
	}
	return existing, !found
}

// editable returns the node, or a copy, that an edit may change.
func editable[T any](n *twig[T], edit uint64) *twig[T] {
	if n.edit == edit {
		return n
	}
	return &twig[T]{edit: edit, keys: slices.Clone(n.keys), values: slices.Clone(n.values), children: slices.Clone(n.children)}
}

// putInTwig changes a node that is the edit's own. What does not fit in goes to a new
// node on its right.
func putInTwig[T any](n *twig[T], edit uint64, key string, v T) (added bool, right *twig[T]) {
	if n.children != nil {
		i := childIndex(n.keys, key)
		n.children[i] = editable(n.children[i], edit)
		added, more := putInTwig(n.children[i], edit, key, v)
		if more != nil {
			n.keys = insert(n.keys, i+1, more.keys[0])
			n.children = insert(n.children, i+1, more)
		}
		return added, splitTwig(n, edit, i+1)
	}
	i, ok := slices.BinarySearch(n.keys, key)
	if ok { // the key, too: it may share its memory with the value
		n.keys[i], n.values[i] = key, v
		return false, nil
	}
	if i == maxNode { // entries come in order, so the leaf stays full
		return true, &twig[T]{edit: edit, keys: []string{key}, values: []T{v}}
	}
	n.keys, n.values = insert(n.keys, i, key), insert(n.values, i, v)
	return true, splitTwig(n, edit, i)
}

// insert is slices.Insert for lists that are many and change seldom: it leaves
// little room.
func insert[T any](list []T, i int, v T) []T {
	if len(list) == cap(list) {
		list = append(make([]T, 0, len(list)+max(1, min(len(list)/2, 4))), list...)
	}
	return slices.Insert(list, i, v)
}

// splitTwig takes the right part of a node that has become too large. Where entries
// come in order only the new one goes, so that nodes are full.
func splitTwig[T any](n *twig[T], edit uint64, added int) *twig[T] {
	if len(n.keys) <= maxNode {
		return nil
	}
	at := len(n.keys) / 2
	if added == len(n.keys)-1 {
		at = added
	}
	right := &twig[T]{edit: edit, keys: slices.Clone(n.keys[at:])}
	n.keys = slices.Clone(n.keys[:at])
	if n.children != nil {
		right.children, n.children = slices.Clone(n.children[at:]), slices.Clone(n.children[:at])
	} else {
		right.values, n.values = slices.Clone(n.values[at:]), slices.Clone(n.values[:at])
	}
	return right
}

func (t *table[T]) remove(key string) (old T, ok bool) {
	if old, ok = t.get(key); !ok {
		return old, false
	}
	t.n--
	t.root = editable(t.root, t.edit)
	removeFromTwig(t.root, t.edit, key)
	for len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
	if len(t.root.keys) == 0 {
		t.root = nil
	}
	return old, true
}

// removeFromTwig takes a key that is there out of a node that is the edit's own.
func removeFromTwig[T any](n *twig[T], edit uint64, key string) {
	if n.children == nil {
		i, _ := slices.BinarySearch(n.keys, key)
		n.keys, n.values = slices.Delete(n.keys, i, i+1), slices.Delete(n.values, i, i+1)
		return
	}
	i := childIndex(n.keys, key)
	c := editable(n.children[i], edit)
	n.children[i] = c
	removeFromTwig(c, edit, key)
	switch {
	case len(c.keys) == 0:
		dropChild(n, i)
		return
	case len(c.keys) > maxNode/4 || len(n.children) == 1:
		return
	}
	// A small one joins a neighbour that has room for it.
	left := max(i-1, 0)
	a, b := n.children[left], n.children[left+1]
	if len(a.keys)+len(b.keys) > maxNode {
		return
	}
	if b.children != nil { // the first key of b's may be less than all that is there
		b = editable(b, edit)
		b.keys[0] = n.keys[left+1]
	}
	n.children[left] = &twig[T]{edit: edit, keys: slices.Concat(a.keys, b.keys), values: slices.Concat(a.values, b.values), children: slices.Concat(a.children, b.children)}
	dropChild(n, left+1)
}

func dropChild[T any](n *twig[T], child int) {
	n.keys, n.children = slices.Delete(n.keys, child, child+1), slices.Delete(n.children, child, child+1)
}
