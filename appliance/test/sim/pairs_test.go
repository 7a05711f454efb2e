//go:build soak

package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestRandomPairs draws SIM_PAIRS pairs of defects, one from each seed from SIM_SEED on.
func TestRandomPairs(t *testing.T) {
	first := number(t, "SIM_SEED", rand.Uint64N(1e9))
	for i := range number(t, "SIM_PAIRS", 100) {
		shape, a, b := drawPair(rand.New(rand.NewPCG(first+i, 2)))
		simulateShape(t, fmt.Sprintf("%v,%v", a, b), shape, first+i, func(c *cluster) { c.endure(a, b) })
	}
}

// drawPair gives no part of a node two defects.
func drawPair(random *rand.Rand) (shape string, a, b placed) {
	shape = shapes[(1+random.IntN(5))/2] // a lone node has the fewest pairs
	draw := func() placed {
		return placed{defects[random.IntN(len(defects))], shape == "lone" || random.IntN(4) == 0}
	}
	for {
		if a, b = draw(), draw(); a.part != b.part || !a.everywhere && !b.everywhere {
			return shape, a, b
		}
	}
}
