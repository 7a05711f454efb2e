//go:build !race || soak

package branches

import (
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/ha/chord"
)

func TestACallHasItsOtherPNWatched(t *testing.T) {
	for name, mode := range map[string]phone.Mode{"while it rings": phone.NoAnswer, "once it is answered": phone.Answer} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 2, 0, 0, func(f *firm) {
				a, b := f.branches[0], f.branches[1]
				caller, callee := a.newPhone("caller", phone.Answer, nil), b.newPhone("callee", mode, nil)
				time.Sleep(70 * time.Second)
				f.dial(caller, callee.uri())
				time.Sleep(12500 * time.Millisecond)
				f.cutOff(b)
				time.Sleep(1100 * time.Millisecond)
				if _, down := a.Peers.SuperNodes(); !slices.Contains(down, chord.Peer(b.peer())) {
					t.Error("the callee's PN is not down after a second")
				}
			})
		})
	}
}

func TestSuperNodesJoinOverASatellite(t *testing.T) {
	simulate(t, 1, 0, 0, func(f *firm) {
		f.roundTrip = 600 * time.Millisecond
		for range 3 {
			began := time.Now()
			f.addBranch(false)
			if took := time.Since(began); took > time.Minute {
				f.Errorf("a join takes %v", took)
			}
		}
	})
}
