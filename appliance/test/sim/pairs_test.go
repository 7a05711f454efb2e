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
		playPair(t, first+i)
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

// TestKnownPairs plays the seeds that have found a fault.
func TestKnownPairs(t *testing.T) {
	for _, seed := range []uint64{
		70744505, 70744443, 70744501, 70744460, 209704547, 209704554, 209704558, 926969158, 151784236, 151784231, 795372675, 795372674, 795372656,
		358150586, 348119588, 452209723, 245025912, 116360170, 863319383, 167863004, 680178684,
	} {
		playPair(t, seed)
	}
}

func playPair(t *testing.T, seed uint64) {
	shape, a, b := drawPair(rand.New(rand.NewPCG(seed, 2)))
	simulateShape(t, fmt.Sprintf("%v,%v", a, b), shape, seed, func(c *cluster) { c.endure(a, b) })
}
