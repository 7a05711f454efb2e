package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestATreeIsASortedMapWhoseVersionsStay changes trees at random beside maps.
func TestATreeIsASortedMapWhoseVersionsStay(t *testing.T) {
	type version struct {
		tree tree[int]
		want map[string]int
	}
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		keys := 10 + r.IntN(3000)
		grows := 0.3 + 0.4*r.Float64()
		tab, want := open(tree[int]{}), map[string]int{}
		var versions []version
		for i := 1; i <= 6000; i++ {
			k := fmt.Sprint(r.IntN(keys))
			if i%2000 > 1500 {
				grows = 0.02 // so that nodes join and vanish
			}
			if r.Float64() < grows {
				tab.put(k, i)
				want[k] = i
			} else if v, ok := tab.remove(k); ok != (want[k] != 0) || v != want[k] {
				t.Fatalf("seed %d: removed %d, %v, want %d", seed, v, ok, want[k])
			} else {
				delete(want, k)
			}
			if i%500 == 0 {
				versions = append(versions, version{tab.fixed(), maps.Clone(want)})
			}
		}
		for i, v := range versions {
			compare(t, fmt.Sprintf("seed %d, version %d", seed, i), v.tree, v.want, r)
		}
	}
}

func compare(t *testing.T, name string, got tree[int], want map[string]int, r *rand.Rand) {
	t.Helper()
	if got.n != len(want) || !maps.Equal(maps.Collect(entriesOf(got)), want) {
		t.Fatalf("%s: %d entries, want %d", name, got.n, len(want))
	}
	sorted := slices.Sorted(maps.Keys(want))
	keys := func(seq func(func(string, int) bool)) (out []string) {
		for k := range seq {
			out = append(out, k)
		}
		return out
	}
	if !slices.Equal(keys(entriesOf(got)), sorted) {
		t.Fatalf("%s: not in order", name)
	}
	if len(sorted) > 0 {
		first, _ := firstEntry(got)
		last, v := lastEntry(got)
		if first != sorted[0] || last != sorted[len(sorted)-1] || v != want[last] {
			t.Fatalf("%s: from %s to %s = %d, want %s to %s", name, first, last, v, sorted[0], sorted[len(sorted)-1])
		}
	}
	for range 50 {
		at := fmt.Sprint(r.IntN(4000))
		i, there := slices.BinarySearch(sorted, at)
		if v, ok := valueAt(got, at); ok != there || v != want[at] {
			t.Fatalf("%s: %s is %d, %v, want %d", name, at, v, ok, want[at])
		}
		if after := keys(entriesFrom(got, at)); !slices.Equal(after, sorted[i:]) {
			t.Fatalf("%s: from %s on: %v, want %v", name, at, after, sorted[i:])
		}
		back := slices.Clone(sorted[:i])
		slices.Reverse(back)
		if before := keys(entriesBefore(got, at)); !slices.Equal(before, back) {
			t.Fatalf("%s: before %s: %v, want %v", name, at, before, back)
		}
	}
}

func TestATreeFilledInOrderIsFull(t *testing.T) {
	tab := open(tree[int]{})
	const n = 100 * maxNode
	for i := range n {
		tab.put(fmt.Sprintf("%06d", i), i)
	}
	leaves := 0
	var count func(*twig[int])
	count = func(n *twig[int]) {
		if n.children == nil {
			leaves++
		}
		for _, c := range n.children {
			count(c)
		}
	}
	count(tab.root)
	if leaves > 101 {
		t.Errorf("%d entries take %d leaves of %d", n, leaves, maxNode)
	}
}

func TestKeysInDescendingOrderReserveLittleMemory(t *testing.T) {
	tab := open(tree[int]{})
	for i := range maxNode {
		tab.put(fmt.Sprintf("%05d", i), i)
	}
	for i := 2000; i > 1000; i-- {
		tab.put(fmt.Sprintf("%05d", i), i)
	}
	slots := 0
	for key := range entriesOf(tab.tree) {
		if leaf, at := findLeaf(tab.tree, key); at == 0 {
			slots += cap(leaf.keys)
		}
	}
	if slots > 2*tab.n {
		t.Errorf("%d keys have %d slots", tab.n, slots)
	}
}
