//go:build !race || soak

package branches

import (
	"errors"
	"testing"
	"time"

	"bellwether/appliance/test/sim/example"
	"bellwether/controller/api"
)

func TestTheExamplesBranchesCallEachOtherAndOutByTheirOwnTrunks(t *testing.T) {
	simulate(t, 3, 0, 0, func(f *firm) {
		branches := []struct{ name, user, account, area, number, emergency string }{
			{"berlin", "101", "5550100", "+4930", "+49305550100", "+49305550100"},
			{"hamburg", "201", "5550200", "+4940", "+49405550200", "+49405550200"},
			{"munich", "401", "5550400", "+4989", "+49895550400", "+49895550499"},
		}
		for i, b := range f.branches {
			f.must(b.Directory.SetPN(f.Context(), b.peer(), api.PNSettings{Name: &branches[i].name}))
		}
		time.Sleep(time.Second)
		provider := example.NewProvider(f.T, f.net)
		example.Apply(f.T, f.branches[0].adminClient(), "../../../../packaging/examples/branches/branches.yaml", "berlin.password", "hamburg.password", "munich.password")
		for i, b := range f.branches {
			b.desks = []*desk{b.newDesk(branches[i].user, example.Password)}
		}
		sales := f.branches[0].newDesk("102", example.Password)
		f.must(errors.Join(f.register(), sales.Register(f.Context())))
		f.must(f.callAcross())

		dial := func(d *desk, number, want string) {
			f.Helper()
			f.must(failure(d.call("sip:" + number + "@" + domain)))
			if got := provider.TakeCall(); got != want {
				f.Errorf("%s dials %s, and the provider sees %q, want %q", d.user, number, got, want)
			}
		}
		dial(sales, "600", "")
		dial(sales, "0895550400", "")
		callOut := func() {
			for i, b := range branches {
				d := f.branches[i].desks[0]
				dial(d, "23456789", "account "+b.account+" calls "+b.area+"23456789 as "+b.number)
				dial(d, "112", "account "+b.account+" calls 112 as "+b.emergency)
			}
		}
		callOut()
		f.cutOff(f.branches[2])
		time.Sleep(20 * time.Second)
		callOut()
		time.Sleep(time.Second) // the relay has released the last call
	})
}
