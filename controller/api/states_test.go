package api

import "testing"

func TestANodeIsFailedOverOnlyWhileIdle(t *testing.T) {
	p1 := func(serving, standby string) Worker {
		return Worker{ID: "p1", Kind: "p-cscf", Node: "n1", Serving: serving, Standby: standby}
	}
	p2 := func(serving, standby string) Worker {
		return Worker{ID: "p2", Kind: "p-cscf", Node: "n2", Serving: serving, Standby: standby}
	}
	pn := Worker{ID: "r1", Kind: "pn", Node: "n1", Serving: "r1", Standby: "r2"}
	for _, tt := range []struct {
		name    string
		marked  bool
		workers []Worker
		want    State
	}{
		{"after a failover", true, []Worker{p1("p2", "p1"), p2("p2", "p1")}, StateFailedOver},
		{"after a crash", false, []Worker{p1("p2", "p1"), p2("p2", "p1")}, StateFailedOver},
		{"its PN stays", true, []Worker{p1("p2", "p1"), p2("p2", "p1"), pn}, StateFailedOver},
		{"a group without a standby stays", true, []Worker{p1("p1", "")}, StateFailedOver},
		{"its group came back", true, []Worker{p1("p1", "p2"), p2("p2", "p1")}, StateUp},
		{"it serves another group", true, []Worker{p1("p2", "p1"), p2("p1", "p2")}, StateUp},
		{"it serves another group after a crash", false, []Worker{p1("p2", "p1"), p2("p1", "p2")}, StateUp},
	} {
		n := Node{Name: "n1", Connected: true, FailedOver: tt.marked}
		if got := (Status{Workers: tt.workers}).NodeState(n); got != tt.want {
			t.Errorf("%s: n1 is %s, want %s", tt.name, got, tt.want)
		}
	}
}
