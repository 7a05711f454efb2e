package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// baresip subscribes over UDP within a millisecond of its first registration over TCP.
func TestARequestThatOvertakesItsUsersAssignmentIsChallengedAgain(t *testing.T) {
	run(t, "the front chooses another P-CSCF", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		own, _ := c.State().Assignment(state.PCSCF, "sip:alice@ims.test")
		alice.Rebind("192.0.2.1:6000")
		alice.Direct = func(m *sipmsg.Message) { c.at(1+4-own).Deliver(transaction.Peer{Flow: alice.Flow}, m) }
		m := alice.SendChallenged(alice.Request("MESSAGE", bobsNumber))
		c.Sleep(time.Second)
		alice.Direct = nil
		alice.Send(alice.Authorized(m, wantText(t, alice.Expect(407, "MESSAGE"), "stale="), alice.IMPI))
		bob.Expect(0, "MESSAGE")
	})
}
