//go:build soak

package seam

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/test/seam/testdata/toy"
	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/packaging/eventually"
	screens "bellwether/tui/cluster"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// TestAToyKindRunsInACluster takes one cluster through its steps in order. Each
// step builds on those before it.
func TestAToyKindRunsInACluster(t *testing.T) {
	c := start(t)
	c.mustRun(t, "settings set ha.giveback manual")
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"it runs only where it is listed", c.runsWhereListed},
		{"it serves on a socket of its own", c.serves},
		{"it shows in the status and the TUI", c.shows},
		{"a worker is added and the others keep their standby", c.add},
		{"a worker is removed only when drained and idle", c.remove},
		{"its records survive a planned failover", c.plannedFailover},
		{"its records survive the death of its process", c.processDies},
		{"its records survive the death of its node", c.nodeDies},
	} {
		if !t.Run(step.name, step.run) {
			t.FailNow()
		}
	}
}

func (c cluster) runsWhereListed(t *testing.T) {
	want := []string{
		"i1 i-cscf", "i2 i-cscf", "n3-i i-cscf", "n3-p p-cscf", "n3-s s-cscf",
		"p1 p-cscf", "p2 p-cscf", "s1 s-cscf", "s2 s-cscf", "t1 toy", "t2 toy",
	}
	eventually.Holds(t, hangTimeout, "all workers are known", func() error {
		workers, err := c.n3.Admin.Workers(t.Context())
		var got []string
		for _, w := range workers {
			got = append(got, w.ID+" "+w.Kind)
		}
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
	c.synced(t, "t1")
	c.synced(t, "t2")
	must(t, closed(c.n3))
}

func (c cluster) serves(t *testing.T) {
	c.request(t, http.MethodPut, "/t1/first", "first")
	c.wantRecords(t, c.synced(t, "t1").Serving, "first")
}

// wantRecords checks that a worker serves the group of t1, with these records.
func (c cluster) wantRecords(t *testing.T, server string, keys ...string) {
	t.Helper()
	for _, key := range keys {
		want := response{http.StatusOK, key, c.nodeOf(server).Address}
		if got := c.request(t, http.MethodGet, "/t1/"+key, ""); got != want {
			t.Fatalf("record %s: got %+v, want %+v", key, got, want)
		}
	}
}

func (c cluster) shows(t *testing.T) {
	c.waitWorker(t, "t1", "reports its call", func(w api.Worker) bool { return w.Calls != nil && *w.Calls == 1 })
	status, err := c.n3.Admin.Status(t.Context())
	must(t, err)
	for where, lines := range map[string][]string{
		"bellwether status": strings.Split(c.mustRun(t, "status"), "\n"),
		"the TUI":           viewtest.Lines(screens.NewWorkers(), view.Context{Status: status}, viewtest.Sizes[0]),
	} {
		if !slices.ContainsFunc(lines, func(l string) bool {
			return strings.Contains(strings.Join(strings.Fields(l), " "), "t1 toy n1")
		}) {
			t.Errorf("%s has no row for t1:\n%s", where, strings.Join(lines, "\n"))
		}
	}
}

// add makes three workers of two. Groups without records would be paired anew, as a
// ring in which t3 is the standby of t2.
func (c cluster) add(t *testing.T) {
	c.mustRun(t, "worker add t3 --kind toy --node n3 --yes")
	c.synced(t, "t3")
	c.request(t, http.MethodPut, "/t3/call", "")
	if w := c.synced(t, "t2"); w.Serving == "t3" || w.Standby == "t3" {
		t.Errorf("the group of t2 has %s and %s, want t1 and t2", w.Serving, w.Standby)
	}
}

func (c cluster) remove(t *testing.T) {
	refused := func(want string) {
		t.Helper()
		if out, err := c.run(t, "worker remove t3 --yes"); err == nil || !strings.Contains(out, want) {
			t.Fatalf("worker remove: got %q, want a refusal with %q", out, want)
		}
	}
	refused("may have records")
	c.synced(t, "t3")
	c.mustRun(t, "worker drain t3 --yes")
	// A plan is stale if the group's standby changes while it is carried out.
	c.waitWorker(t, "t3", "has another standby in sync", func(w api.Worker) bool { return w.Synced && w.Standby != "t3" })
	c.request(t, http.MethodGet, "/t3/call", "")
	refused("still has 1 call")
	c.request(t, http.MethodDelete, "/t3/call", "")
	c.mustRun(t, "worker remove t3 --yes")
	eventually.Holds(t, hangTimeout, "n3 closes the kind's port", func() error { return closed(c.n3) })
}

func (c cluster) plannedFailover(t *testing.T) {
	c.synced(t, "t2")
	before := c.synced(t, "t1")
	c.mustRun(t, "worker failover "+before.Serving+" --yes")
	c.wantRecords(t, before.Standby, "first")

	// The stopped role is still behind the old server's listener. Serving fences its
	// reads and Do its writes.
	for _, method := range []string{http.MethodGet, http.MethodPut} {
		r, err := send(method, c.nodeOf(before.Serving), toy.WorkerPort, "/t1/first", "stale")
		must(t, err)
		if r.status != http.StatusServiceUnavailable || !strings.Contains(r.body, role.ErrNotServing.Error()) {
			t.Errorf("%s at the old server: got %d %q, want 503 with ErrNotServing", method, r.status, r.body)
		}
	}
}

func (c cluster) processDies(t *testing.T) {
	c.synced(t, "t1")
	c.request(t, http.MethodPut, "/t1/second", "second")
	before := c.synced(t, "t1")
	n := c.nodeOf(before.Serving)
	workers := n.Processes("worker")
	if len(workers) != 1 {
		t.Fatalf("node %s has the worker processes %v, want one", n.Name, workers)
	}
	// While the supervisor is stopped, no restarted process races with the standby.
	must(t, syscall.Kill(n.PID(), syscall.SIGSTOP))
	defer func() { must(t, syscall.Kill(n.PID(), syscall.SIGCONT)) }()
	must(t, syscall.Kill(workers[0], syscall.SIGKILL))
	c.waitWorker(t, "t1", "is taken over", func(w api.Worker) bool { return w.Serving == before.Standby })
	c.wantRecords(t, before.Standby, "first", "second")
}

func (c cluster) nodeDies(t *testing.T) {
	c.synced(t, "t1")
	c.request(t, http.MethodPut, "/t1/third", "third")
	before := c.synced(t, "t1")
	c.nodeOf(before.Serving).Kill()
	c.waitWorker(t, "t1", "is taken over", func(w api.Worker) bool { return w.Serving == before.Standby })
	c.wantRecords(t, before.Standby, "first", "second", "third")
}
