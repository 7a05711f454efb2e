package cscftest_test

import (
	"testing"
	"time"
)

// A drain first gives the groups of a node to their standbys, and then moves its
// address, which resets the connections. The 200 that was under way is lost.
func TestAnAnswerReachesACallerThatHasReconnected(t *testing.T) {
	for name, moves := range map[string]bool{"at the same P-CSCF": false, "at another P-CSCF": true} {
		run(t, name, func(t *testing.T, c *ims) {
			callee := c.alice()
			registered(callee)
			caller := c.natted()
			invite := caller.Call("INVITE", callee.AOR)
			rings := callee.Expect(0, "INVITE")
			c.sever(caller)
			callee.Answer(rings, 200)
			c.lives(successor, true, 1, 4)
			c.comeBack(t, caller, moves)
			for range 2 { // the callee retransmits until its ACK comes
				callee.Answer(rings, 200)
				c.Sleep(time.Second)
			}
			caller.Send(caller.InDialog("ACK", invite, caller.Expect(200, "INVITE")))
			callee.Expect(0, "ACK")
		})
	}
}
