package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTheDifferenceOfTwoTreesIsThatOfTheirEntries(t *testing.T) {
	random, edited := rand.New(rand.NewPCG(1, 0)), open(tree[int]{})
	for round := range 60 {
		before := edited.fixed()
		for range 1 << random.IntN(12) {
			if key := fmt.Sprint(random.IntN(5000)); random.IntN(60) < round {
				edited.remove(key)
			} else {
				edited.put(key, random.IntN(3))
			}
		}
		after := edited.fixed()
		old, now := maps.Collect(entriesOf(before)), maps.Collect(entriesOf(after))
		var got, want []string
		for i := range 5000 {
			key := fmt.Sprint(i)
			was, had := old[key]
			if is, has := now[key]; had != has || was != is {
				want = append(want, key)
			}
		}
		diffTrees(before, after, equal, func(key string) bool {
			got = append(got, key)
			return true
		})
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("round %d: got %v, want %v", round, got, want)
		}
	}
}
