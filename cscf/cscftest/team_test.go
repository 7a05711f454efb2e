package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestAMemberSubscribesToATeamsMailbox(t *testing.T) {
	for _, team := range []string{bobAOR, "sip:60@ims.test"} {
		withMessages(t, team, func(t *testing.T, c *ims, box *bobsMessages) {
			c.Apply(state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{
				{Identity: "sip:60@ims.test", Services: state.UserServices{RingSeconds: 20, Owner: state.Owner{IMPI: "ring group", External: true}}},
			}}})
			has := func(unheard int, members ...string) {
				box.mu.Lock()
				box.members = members
				box.mu.Unlock()
				box.has(unheard, 0)
				box.publisher.Refresh(team)
				c.Sleep(100 * time.Millisecond)
			}
			alice := c.alice()
			registered(alice)
			alice.Call("SUBSCRIBE", team, "Event: message-summary")
			alice.Expect(403, "SUBSCRIBE")
			has(0, alice.AOR)
			w := watches(t, alice, "message-summary", team)
			w.sees("no 0/0")
			has(1, alice.AOR)
			w.sees("yes 1/0")
			has(2)
			w.sees(deactivated)
		})
	}
}
