package cscftest_test

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

func TestATeamsMailboxIsNoAbsentUser(t *testing.T) {
	for owner, want := range map[state.Owner]bool{{IMPI: "dave", External: true}: true, state.GroupOwner: false} {
		run(t, "the mailbox of "+owner.IMPI, func(t *testing.T, c *ims) {
			mailbox := state.IdentityServices{Identity: "sip:60@ims.test", Services: state.UserServices{RingSeconds: 20, Owner: owner}}
			c.Apply(state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{mailbox}}})
			if got := dialplan.HasUser(c.State(), mailbox.Identity); got != want {
				t.Errorf("the number is a user's: %t, want %t", got, want)
			}
		})
	}
}
