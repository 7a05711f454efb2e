package state

import (
	"iter"
	"slices"
)

// replacedEntries goes through the entries of a tree that another version of it lacks, or has with
// another value. It does not visit the nodes that the two share.
func replacedEntries[T comparable](before, after tree[T]) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		old, next := unsharedLeaves(before.root, after.root)
		at := 0 // in next[0], the first entry that is not below the key in hand
		for _, leaf := range old {
			for i, key := range leaf.keys {
				for len(next) > 0 && (at == len(next[0].keys) || next[0].keys[at] < key) {
					if at == len(next[0].keys) {
						next, at = next[1:], 0
					} else {
						at++
					}
				}
				same := len(next) > 0 && next[0].keys[at] == key && next[0].values[at] == leaf.values[i]
				if !same && !yield(key, leaf.values[i]) {
					return
				}
			}
		}
	}
}

// unsharedLeaves returns, in key order, the leaves below each root that are not below the other.
func unsharedLeaves[T any](a, b *twig[T]) (ofA, ofB []*twig[T]) {
	heightA, heightB := heightOf(a), heightOf(b)
	for height := max(heightA, heightB); height > 0; height-- {
		ofA, ofB = childrenOf(ofA), childrenOf(ofB)
		if height == heightA {
			ofA = []*twig[T]{a}
		}
		if height == heightB {
			ofB = []*twig[T]{b}
		}
		count := make(map[*twig[T]]int, len(ofA))
		for _, n := range slices.Concat(ofA, ofB) {
			count[n]++
		}
		shared := func(n *twig[T]) bool { return count[n] == 2 }
		ofA, ofB = slices.DeleteFunc(ofA, shared), slices.DeleteFunc(ofB, shared)
	}
	return ofA, ofB
}

// heightOf is 1 for a leaf, and 0 for nil.
func heightOf[T any](n *twig[T]) int {
	switch {
	case n == nil:
		return 0
	case n.children == nil:
		return 1
	}
	return 1 + heightOf(n.children[0])
}

func childrenOf[T any](nodes []*twig[T]) (all []*twig[T]) {
	for _, n := range nodes {
		all = append(all, n.children...)
	}
	return all
}
