//go:build !race || soak

package sim

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"bellwether/controller/machine/virtual"
)

// A front whose log has a reserve starts again on a full disk, and stalls before it has asked for a lease.
func TestAFrontWithoutALeaseHandsOver(t *testing.T) {
	simulate(t, "Raft log full", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		n := c.all[2]
		c.must(os.Truncate(filepath.Join(n.cfg.Node.DataDir, raftLog, "raft.db"), 4<<20))
		c.suffer(fault{name: "Raft log full despite a reserve", run: func(s *scene) {
			n.setDisk(raftLog, noReserve)
			for range 3 {
				stalled := s.story.expect("controller disk is not writable")
				_, _ = c.all[0].admin.Set(c.t.Context(), "dial.max_calls", "77") // the leader may end before it answers
				select {
				case <-stalled:
				case <-time.After(recoverWithin):
					c.t.Fatal("no front has stalled")
				}
			}
			s.wantHandedOver(n)
			n.setDisk(raftLog, virtual.DiskFault{})
		}})
	})
}
