//go:build !race || soak

package branches

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/state"
)

func TestCallersOfTwoBranchesMeetInARoom(t *testing.T) {
	tiers(t, 1, func(f *firm, hq, b *branch) {
		time.Sleep(12 * time.Second) // until every PN knows the others' versions
		_, sites := hq.DialPlan()
		f.must(hq.ChangeDialPlan(f.Context(), []state.Command{state.Extension{Number: "70", Room: &state.Room{}}.Put()}, sites))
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
