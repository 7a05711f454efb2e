package sim

import (
	"testing"
	"time"
)

// The end of a relay breaks no connection, so no node is given time to reconnect.
func TestARestoredLinkDelaysNoFailover(t *testing.T) {
	simulate(t, "worker frozen", setup{1, 3, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "worker frozen as a relay ends", run: func(s *scene) {
			leader := s.leader()
			if s.a == leader {
				s.a = s.b
			}
			s.cut(leader.host, s.a.host)
			time.Sleep(5 * time.Second)
			s.judge("frozen", 1200*ms, func() { // a lease, and no election
				s.net.Restore()
				for !s.story.logged(`restored" node=` + leader.name) {
					time.Sleep(10 * ms)
				}
				leader.process(worker).Freeze()
			})
			leader.process(worker).Thaw()
		}})
	})
}
