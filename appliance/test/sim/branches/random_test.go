//go:build soak

package branches

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// TestRandomChainsOfTenBranches plays SIM_CHAINS chains, from the seed SIM_SEED or a fresh one.
func TestRandomChainsOfTenBranches(t *testing.T) {
	number := func(name string, otherwise uint64) uint64 {
		n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(otherwise)), 10, 64)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return n
	}
	playChains(t, number("SIM_SEED", rand.Uint64N(1e9)), number("SIM_CHAINS", 4))
}
