//go:build !race || soak

package sim

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/test/sim/roundtrip"
	"bellwether/packaging/soak"
)

// The configurations are applied at a follower, whose state is behind the leader's.
//
//test:soak -short
func TestAConfigurationFileCarriesAllThatCommandsSet(t *testing.T) {
	seed, count := soak.Seed(t), 8
	if testing.Short() {
		count = 2
	}
	for i, nodes := range []int{1, 1, 1, 3} {
		t.Run(fmt.Sprintf("%d,nodes=%d", i, nodes), func(t *testing.T) {
			t.Parallel()
			inBubble(t, func(t *testing.T, story *story) {
				c := newCluster(t, setup{seed, nodes, methods[0]}, story)
				c.boot()
				st, err := c.all[0].admin.Status(t.Context())
				c.must(err)
				n := c.all[max(0, slices.IndexFunc(c.all, func(n *node) bool { return n.cfg.Node.Name != st.Leader }))]
				roundtrip.Run(t, n.admin, seed+uint64(i), count)
			})
		})
	}
}

func TestTheExampleOfAnOfficeApplies(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{soak.Seed(t), 3, methods[0]}, story)
		c.boot()
		roundtrip.Office(t, c.all[0].admin)
	})
}
