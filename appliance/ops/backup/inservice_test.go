package backup

import (
	"net/netip"
	"testing"

	"bellwether/controller/state"
)

func TestABackupOfADrainedNodeRestoresOneThatServes(t *testing.T) {
	st, results := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "c1", Name: "test", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1"), Controller: true}},
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2"), Controller: true}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
		{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}},
		{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}},
		{Takeover: &state.Takeover{Group: 1, From: "s1", To: "s2", Epoch: 1, Reason: state.Operator, Forced: true}},
		{SetMode: &state.SetMode{Worker: "s1", Mode: state.Drained}},
		{MoveAddress: &state.MoveAddress{Node: "n1", From: "n1", To: "n2"}},
	})
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	st = unassigned(st, "n1")
	if w, _ := st.Worker("s1"); st.ActiveNode(w.Group) != "n1" || st.Holder("n1") != "n1" || w.Mode != "" {
		t.Errorf("the group is on %q, the address on %q, and the worker is %q", st.ActiveNode(w.Group), st.Holder("n1"), w.Mode)
	}
	if g, _ := st.Group(2); g.Serving != "" || g.Last != "s2" {
		t.Errorf("the group of the absent node is %+v, so it gets users or does not resume", g)
	}
}
