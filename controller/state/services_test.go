package state

import (
	"net/netip"
	"slices"
	"testing"
)

// limited is a cluster of one node with I-CSCFs for these services; "" is all.
func limited(t *testing.T, services ...string) *State {
	t.Helper()
	cmds := []Command{
		{Init: &Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}},
		{PutNode: &Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
	}
	for i, s := range services {
		cmds = append(cmds, Command{PutWorker: &Worker{ID: string(rune('a' + i)), Kind: ICSCF, Node: "n1", Services: ServicesOf(s)}})
	}
	st, results := New().Apply(1, cmds)
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return st
}

func TestRequestsGoToThoseWhoAreForThem(t *testing.T) {
	st := limited(t, "register", "call", "", "message")
	for method, want := range map[string][]GroupID{
		"REGISTER": {1, 3}, "INVITE": {2, 3}, "OPTIONS": {2, 3}, "MESSAGE": {3, 4}, "SUBSCRIBE": {3}, "PUBLISH": {3},
	} {
		got := st.Takers([]GroupID{4, 3, 2, 1}, ServiceOf(method))
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s goes to %v, want %v", method, got, want)
		}
	}
	if got := st.Takers([]GroupID{1, 2}, Messages); len(got) != 2 {
		t.Errorf("while nobody for it is there, messages go to %v, want to the others", got)
	}
	st, _ = st.Apply(2, []Command{{SetMode: &SetMode{Worker: "b", Mode: Drained, By: "test"}}})
	if got := st.Takers([]GroupID{2, 1}, Calls); !slices.Equal(got, []GroupID{1}) {
		t.Errorf("calls go to %v, want not to the drained worker", got)
	}
}

func TestAWorkerMayBeForOtherServicesLater(t *testing.T) {
	st := limited(t, "register")
	for _, want := range []Services{Registrations | Calls, 0} {
		next, results := st.Apply(st.Index()+1, []Command{{PutWorker: &Worker{ID: "a", Kind: ICSCF, Node: "n1", Services: want}}})
		if err := results[0].Check(); err != nil || results[0].Group != 1 {
			t.Fatalf("%+v", results[0])
		}
		if w, _ := next.Worker("a"); w.Services != want || w.Group != 1 {
			t.Errorf("it is for %q in group %d, want %q", w.Services, w.Group, want)
		}
		st = next
	}
}

func TestOnlyAnICSCFCanBeLimited(t *testing.T) {
	for _, w := range []Worker{
		{ID: "p", Kind: PCSCF, Node: "n1", Services: Calls}, {ID: "s", Kind: SCSCF, Node: "n1", Services: Registrations},
		{ID: "i", Kind: ICSCF, Node: "n1", Services: allServices + 1},
	} {
		if _, results := limited(t).Apply(2, []Command{{PutWorker: &w}}); results[0].Check() == nil {
			t.Errorf("%+v was taken", w)
		}
	}
}
