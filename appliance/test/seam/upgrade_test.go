//go:build soak

package seam

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// TestANewKindWaitsUntilEveryControllerKnowsIt upgrades a cluster, node by node,
// from the program without the toy kind to the program with it.
func TestANewKindWaitsUntilEveryControllerKnowsIt(t *testing.T) {
	older, newer := e2e.Binary(t), buildWithToy(t)
	installed := filepath.Join(e2e.Dir(t), "bellwether")
	must(t, os.Symlink(older, installed))
	nodes := create(t, installed)
	c := cluster{nodes, nodes.Node("n3")}
	ready := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
		defer cancel()
		must(t, c.WaitReady(ctx))
	}
	upgrade := func(n *localcluster.Node) {
		t.Helper()
		must(t, n.Stop())
		must(t, n.Start())
		ready()
	}
	// refused waits for the alarm on n3, which runs the older program until the end.
	refused := func(behind string) {
		t.Helper()
		want := fmt.Sprintf("worker t1 of kind toy needs schema %d on every controller, but %s;", state.Version+1, behind)
		eventually.Holds(t, hangTimeout, "an alarm says why t1 does not serve", func() error {
			st, err := c.n3.Admin.Status(t.Context())
			if err == nil && !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool {
				return a.Code == "worker_refused:n1/t1" && strings.Contains(a.Text, want)
			}) {
				err = fmt.Errorf("got %+v, want %q", st.Alarms, want)
			}
			return err
		})
		for _, n := range c.Nodes {
			workers, err := n.Admin.Workers(t.Context())
			if err != nil || len(workers) != 6 {
				t.Fatalf("node %s: got the workers %+v, %v; want the six from before", n.Name, workers, err)
			}
		}
	}
	must(t, c.Start())
	ready()

	must(t, os.Remove(installed))
	must(t, os.Symlink(newer, installed))
	editConfig(t, c.Node("n1"), `workers: \[`, "workers: [{id: t1, kind: toy}, ")
	upgrade(c.Node("n1"))
	refused(fmt.Sprintf("n2 has schema %[1]d and n3 has schema %[1]d", state.Version))
	c.synced(t, "s1") // the node's other workers are in service
	upgrade(c.Node("n2"))
	refused(fmt.Sprintf("n3 has schema %d", state.Version))
	upgrade(c.n3)
	c.waitWorker(t, "t1", "starts by itself", func(w api.Worker) bool { return w.Connected })
	c.request(t, http.MethodPut, "/t1/key", "key")
	c.wantRecords(t, "t1", "key")
}
