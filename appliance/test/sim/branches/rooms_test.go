//go:build !race || soak

package branches

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/state"
)

//test:long -run ^a_super_node$
func TestCallersOfTwoBranchesMeetInARoom(t *testing.T) {
	tiers(t, 1, func(f *firm, hq, b *branch) {
		_, sites := hq.Directory.DialPlan()
		f.must(hq.Directory.ChangeDialPlan(f.Context(), []state.Command{state.Extension{Number: "70", Room: &state.Room{}}.Put()}, sites))
		time.Sleep(5 * time.Second)
		f.must(concurrently([]*desk{hq.desks[0], b.desks[0]}, func(d *desk) error {
			r, err := d.Call(f.Context(), "sip:70@"+domain, phone.CallOptions{Hold: 5 * time.Second})
			if err != nil || r.ToneHz != 440 {
				return fmt.Errorf("%s does not hear the other's tone: %+v, %v", d.user, r, err)
			}
			return nil
		}))
	})
}

func TestAConferenceGetsItsCallersWhileAPNJoinsAndLeaves(t *testing.T) {
	simulate(t, 1, 0, 2, func(f *firm) {
		hq, rooms := f.branches[0], []string{"70", "71", "72"}
		var first []*call
		for _, room := range rooms {
			f.must(hq.store(state.Extension{Number: room, Room: &state.Room{}}.Put()))
			first = append(first, f.connect(hq.desks[0], &desk{user: room}))
		}
		meet := func(room string) error {
			if r, err := hq.desks[1].Call(f.Context(), "sip:"+room+"@"+domain, phone.CallOptions{Hold: 2 * time.Second}); err != nil || r.ToneHz != 440 {
				return fmt.Errorf("the second caller of %s does not hear the first: %+v, %v", room, r, err)
			}
			return nil
		}
		joined := f.addBranch(false)
		time.Sleep(3 * time.Second)
		if !slices.ContainsFunc(rooms, func(room string) bool {
			u, err := hq.Directory.LookupUser(f.Context(), room)
			return err == nil && u.Owner == joined.peer()
		}) {
			f.Fatal("no room has a new owner")
		}
		f.must(concurrently(rooms, meet))
		f.must(joined.LeaveRing(f.Context(), joined.peer(), false))
		joined.kill()
		f.must(concurrently(rooms, meet))
		for _, c := range first {
			c.hangUp()
		}
	})
}
