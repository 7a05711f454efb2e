package monitor

import (
	"testing"

	"bellwether/controller/link/rpc"
)

func TestANodeWithoutAMRIsNamedIfAnotherHasIt(t *testing.T) {
	standby := rpc.LoadMsg{Pairs: make([]rpc.PairLoad, 1)}
	if got := amrAlarms(map[string]rpc.LoadMsg{"n1": standby, "n2": standby}); got != nil {
		t.Errorf("a cluster without the package has %v", got)
	}
	if got := amrAlarms(map[string]rpc.LoadMsg{"n1": {AMR: true}, "n2": standby, "witness": {}}); len(got) != 1 || got[0].Code != "amr_missing:n2" {
		t.Errorf("got %v, want amr_missing:n2", got)
	}
}
