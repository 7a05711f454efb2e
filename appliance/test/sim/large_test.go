//go:build !race || soak

package sim

import (
	"slices"
	"testing"
	"time"
)

// Beyond five nodes, paths and links between followers are idle until calls use them.
//
//test:soak
func TestALargeClusterKeepsTheBoundsOnOutages(t *testing.T) {
	for _, method := range methods {
		simulate(t, "six nodes", setup{number(t, "SIM_SEED", 1), 5, method}, func(c *cluster) {
			withUsers := slices.Clone(c.all)
			c.undergo(addWorker, false)
			for _, f := range faults {
				if !slices.Contains([]string{"node killed", "link cut", "worker cut from a front"}, f.name) {
					continue
				}
				c.giveBack()
				time.Sleep(12 * time.Second)
				c.suffer(fault{name: f.name, run: func(s *scene) {
					leader := s.leader()
					followers := slices.DeleteFunc(slices.Clone(withUsers), func(n *node) bool { return n == leader })
					s.a, s.b = followers[0], followers[1]
					f.run(s)
				}})
			}
		})
	}
}
