package backend

import (
	"testing"

	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
)

func TestATakeoverIsDoneAlsoIfItsGroupHasMovedOn(t *testing.T) {
	c := cscftest.New(t)
	id := c.AddGroup(state.PCSCF, "a")
	st := c.State()
	g, _ := st.Group(id)
	at := st.ActiveNode(id)
	for _, tt := range []struct {
		name     string
		planned  uint64
		activeAt string
		want     bool
	}{
		{"the switch is not applied", g.Epoch, at, false},
		{"no worker has reported", g.Epoch - 1, "", false},
		{"only the dead node claims it", g.Epoch - 1, "dead", false},
		{"it is active at another worker than the planned one", g.Epoch - 1, at, true},
	} {
		if got := tookEffect(st, plan.Switch{Group: id, To: "b", Epoch: tt.planned}, tt.activeAt); got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}
