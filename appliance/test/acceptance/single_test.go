//go:build integration || soak

package acceptance

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// TestShapesOfClusters registers, calls and cuts the power in every shape that a
// cluster may have besides the usual one.
//
//test:soak
func TestShapesOfClusters(t *testing.T) {
	// Not parallel: beside the shared clusters, five race-built nodes starve on two slow cores.
	for _, tt := range []struct {
		name      string
		workers   workersOf
		isolation string
		children  []string // processes of each node below its first
		alarms    []string // that the shape itself causes
	}{
		{"one node in one process", alone, "none", []string{"front"}, nil},
		{"one node, a front and a worker process", alone, "process", []string{"front", "worker"}, nil},
		{"five controllers, roles apart", workersOf{"n1": {"p1"}, "n2": {"i1"}, "n3": {"s1"}, "n4": nil, "n5": {"p2", "s2"}}, "process", []string{"front"}, []string{"no_standby:i1"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := start(t, tt.workers, func(s *localcluster.Spec) { s.Isolation = tt.isolation })
			settle(t, c, tt.alarms)
			users := subscribe(t, c, "shape", 4)
			phones := phonesAt(t, users, c.Nodes...)
			register(t, phones...)
			talkInARing(t, phones, users)
			settle(t, c, tt.alarms) // a machine that was busy for a moment may have raised an alarm
			for _, n := range c.Nodes {
				st, err := n.Admin.Status(within(t, 5*time.Second))
				if err != nil {
					t.Fatal(err)
				}
				if len(st.Nodes) != len(c.Nodes) || st.Users != len(users) || !st.Quorum {
					t.Errorf("node %s: %+v", n.Name, st)
				}
				if all := n.Processes(""); tt.isolation == "none" && len(all) != 1 {
					t.Errorf("the supervisor of node %s has the children %v, want one", n.Name, all)
				}
				for _, name := range tt.children {
					if len(n.Processes(name)) != 1 {
						t.Errorf("node %s has no %s process of its own", n.Name, name)
					}
				}
			}
			spread(t, c, "p-cscf", len(users))
			spread(t, c, "s-cscf", len(users))

			before := whereabouts(t, c.Nodes[0], users)
			cutPower(t, c.Nodes...)
			if err := c.Start(); err != nil {
				t.Fatal(err)
			}
			ready(t, c)
			sameWhereabouts(t, whereabouts(t, c.Nodes[0], users), before)
			talk(t, phones[0], users[1])
		})
	}
}

// settle waits until no node has other alarms than the expected ones. Where ten processes start on
// two processors, a link may be relayed, and returns to the direct way within two minutes.
func settle(t testing.TB, c *localcluster.Cluster, expected []string) {
	t.Helper()
	eventually.Empty(t, 5*time.Minute, func() string {
		for _, n := range c.Nodes {
			st, err := n.Admin.Status(within(t, 5*time.Second))
			if err != nil {
				return err.Error()
			}
			if !slices.EqualFunc(st.Alarms, expected, func(a api.Alarm, code string) bool { return a.Code == code }) {
				return fmt.Sprintf("node %s has the alarms %+v", n.Name, st.Alarms)
			}
		}
		return ""
	})
}

// spread wants every worker of a kind to have as many users as the others.
func spread(t testing.TB, c *localcluster.Cluster, kind string, users int) {
	t.Helper()
	all, err := c.Nodes[0].Admin.Workers(within(t, 5*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	var workers []api.Worker
	for _, w := range all {
		if w.Kind == kind {
			workers = append(workers, w)
		}
	}
	for _, w := range workers {
		if w.Users != users/len(workers) {
			t.Errorf("%s has %d of the %d users of %d workers", w.ID, w.Users, users, len(workers))
		}
	}
}
