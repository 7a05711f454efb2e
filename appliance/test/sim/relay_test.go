//go:build !race || soak

package sim

import (
	"testing"
	"time"
)

// The third node still relays its own traffic for 2 s after its link has returned.
//
//test:long
func TestANodeRelaysOverALinkThatHasJustReturned(t *testing.T) {
	simulate(t, "worker cut from a front", setup{1, 3, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "the cut moves", run: func(s *scene) {
			n1, n2, n3 := s.all[0], s.all[1], s.all[2]
			s.cut(n1.host, n2.host)
			time.Sleep(5 * time.Second)
			s.cutLink(linkEnd, func() {
				s.net.Restore()
				s.filter(n3, n2)
			})
		}})
	})
}

// The end of a relay breaks no connection, so no node is given time to reconnect.
//
//test:long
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
				for !s.story.logged(`using the direct link to a node" node=` + leader.name) {
					time.Sleep(10 * ms)
				}
				leader.process(worker).Freeze()
			})
			leader.process(worker).Thaw()
		}})
	})
}

// A relayed link returns to the direct way after a minute or two, but not while that is cut.
//
//test:long
func TestALastingCutCostsOneOutage(t *testing.T) {
	simulate(t, "worker cut from a front", setup{1, 3, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "the cut lasts", run: func(s *scene) {
			s.judge("cut", linkEnd, func() { s.filter(s.a, s.b) })
			time.Sleep(70 * time.Second)
			s.story.nextFault()
			time.Sleep(time.Minute)
			const ended = "link to a worker process ended"
			if s.story.logged(ended) {
				s.t.Fatal("the relayed link was closed while the direct way is cut")
			}
			s.net.Restore()
			if time.Sleep(time.Minute); !s.story.logged(ended) {
				s.t.Fatal("the link stays relayed")
			}
		}})
	})
}
