package e2e

import (
	"testing"

	"bellwether/controller/api"
)

func TestOneNodeKeepsAClusterFromSettling(t *testing.T) {
	status := func() api.Status {
		return api.Status{Leader: "n1", Nodes: []api.Node{{Name: "n1"}, {Name: "n2"}}, Workers: []api.Worker{
			{ID: "s1", Kind: "s-cscf", Node: "n1", Serving: "s1", Standby: "s2", Synced: true, Connected: true},
			{ID: "s2", Kind: "s-cscf", Node: "n2", Serving: "s2", Standby: "s1", Synced: true, Connected: true},
			{ID: "p1", Kind: "p-cscf", Node: "n1", Serving: "p1", Connected: true},
		}}
	}
	if err := settled([]api.Status{status(), status()}); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*api.Status){
		"it is behind the log":    func(st *api.Status) { st.Subscribers-- },
		"it knows no leader":      func(st *api.Status) { st.Leader = "" },
		"a link is down":          func(st *api.Status) { st.Workers[2].Connected = false },
		"a worker has no lease":   func(st *api.Status) { st.Workers[2].Silent = true },
		"a standby catches up":    func(st *api.Status) { st.Workers[0].Synced = false },
		"a group is failed over":  func(st *api.Status) { st.Workers[0].Serving = "s2" },
		"an address is elsewhere": func(st *api.Status) { st.Nodes[0].Holder = "n2" },
	} {
		st := status()
		change(&st)
		if settled([]api.Status{status(), st}) == nil {
			t.Errorf("%s, but the cluster has settled", name)
		}
	}
}
