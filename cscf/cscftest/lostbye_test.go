package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/release"
)

func TestAPhoneThatReconnectsIsAskedForItsCall(t *testing.T) {
	for _, tt := range []struct {
		kind   string
		callee bool
		status int
	}{
		{"two S-CSCFs", false, 481}, {"two S-CSCFs", true, 481}, {"outgoing", false, 481}, {"incoming", true, 481},
		{"two S-CSCFs", false, 200}, {"two S-CSCFs", true, 500},
	} {
		runTrunks(t, fmt.Sprintf("%+v", tt), func(t *testing.T, c *ims) {
			caller, callee, uri := c.parties(tt.kind, state.Trunk{})
			phone, other := caller, callee
			if tt.callee {
				phone, other = callee, caller
			}
			phone.Reconnect("192.0.2.77:40000")
			registered(phone)
			k := answers(caller, callee, offers(caller, uri))
			c.Sleep(time.Minute)
			c.failOverAll()
			phone.Reconnect("192.0.2.77:40001")
			registered(phone)
			c.Sleep(6 * time.Second)
			phone.Answer(phone.Expect(0, "INFO"), tt.status)
			if tt.status != 481 {
				other.Silent()
				k.end(caller, callee)
				return
			}
			getsBye(t, other, release.ByeLost)
			getsBye(t, phone, release.ByeLost)
			c.wantCause(t, release.ByeLost)
		})
	}
}
