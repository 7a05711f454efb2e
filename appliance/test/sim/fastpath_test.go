//go:build !race || soak

package sim

import (
	"regexp"
	"testing"
	"time"
)

//test:soak
func TestFaultsOnTheFastPath(t *testing.T) {
	ofProcesses := regexp.MustCompile(`^(worker|front) (killed|frozen|overloaded)$|node cut|drained`)
	for i, f := range possible(t, 3) {
		if !ofProcesses.MatchString(f.name) {
			continue
		}
		simulate(t, f.name, setup{byArrival, 3, methods[i%2]}, func(c *cluster) {
			c.suffer(fault{name: "nothing", run: func(s *scene) {
				s.judge("steering begins", handover, func() { time.Sleep(4 * time.Second) })
			}})
			c.net.Steered.Store(0)
			if c.suffer(f); c.net.Steered.Load() == 0 {
				c.t.Error("no datagram was steered to a worker process")
			}
		})
	}
}
