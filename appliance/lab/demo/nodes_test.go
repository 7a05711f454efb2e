//go:build integration || soak

package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// screen drives a demo as its screen does.
type screen struct {
	*testing.T
	Session
}

func (s screen) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// await waits until the status has the property.
func (s screen) await(what string, holds func(api.Status) bool) {
	s.Helper()
	eventually.NoError(s, time.Minute, func() error {
		st, err := s.Admin.Status(s.Context())
		if err == nil && !holds(st) {
			err = fmt.Errorf("want %s, got %+v", what, st)
		}
		return err
	})
}

// awaitCalls waits until more calls have succeeded than can have been up just now.
func (s screen) awaitCalls(phones int) {
	s.Helper()
	succeeded := func() (n int) {
		_, err := fmt.Sscanf(s.Figures(), "demo: %d calls ok", &n)
		s.must(err)
		return n
	}
	want := succeeded() + phones/2 + 2 // one more for the web call
	eventually.NoError(s, 2*time.Minute, func() error {
		if succeeded() < want {
			return fmt.Errorf("%s, want %d", s.Figures(), want)
		}
		return nil
	})
}

func inSync(st api.Status) bool {
	return !slices.ContainsFunc(st.Workers, func(w api.Worker) bool { return !w.Synced })
}

func (s screen) crashAndRecover(phones int) {
	s.await("n1 to answer, and all standbys in sync", func(st api.Status) bool { return st.Node == "n1" && inSync(st) })
	s.must(s.Nodes.Kill("n1"))
	if err := s.Nodes.Kill("n1"); err == nil || err.Error() != "n1 is already down" {
		s.Errorf("a second kill: %v", err)
	}
	s.await("n1 down, with its address elsewhere", func(st api.Status) bool { return !st.Nodes[0].Connected && st.Nodes[0].Holder != "" })
	s.awaitCalls(phones)

	s.must(s.Nodes.Restart(s.Context(), "n1"))
	if err := s.Nodes.Restart(s.Context(), "n1"); err == nil || err.Error() != "n1 is already running" {
		s.Errorf("a second restart: %v", err)
	}
	s.await("n1 given back", func(st api.Status) bool {
		r := api.PlanRequest{Kind: api.NodeGiveback, Target: "n1"}
		if p, err := s.Admin.Plan(s.Context(), r); err == nil {
			_, _ = s.Admin.RunPlan(s.Context(), api.PlanRun{Request: r, Basis: p.Basis}, nil) // the next status tells
		}
		away := func(w api.Worker) bool { return w.Node == "n1" && w.State() != api.StateActive }
		return st.Nodes[0].Holder == "" && !slices.ContainsFunc(st.Workers, away)
	})

	for _, name := range []string{"n1", "n2", "n3"} {
		s.must(s.Nodes.Kill(name))
	}
	eventually.NoError(s, time.Minute, func() error {
		if _, err := s.Admin.Status(s.Context()); err == nil || !strings.Contains(err.Error(), "all nodes are down") {
			return fmt.Errorf("the status without any node: %w", err)
		}
		return nil
	})
	s.must(s.Nodes.Restart(s.Context(), "n3"))
	s.await("n3 to answer", func(st api.Status) bool { return st.Node == "n3" })
}

func TestNodesAreKilledAndRestartedUnderCalls(t *testing.T) {
	o, tmp, out, _ := options(t)
	o.JSON = true
	o.Screen = func(_ context.Context, s Session) error {
		screen{t, s}.crashAndRecover(o.phones)
		return nil
	}
	if err := Run(t.Context(), o); err != nil && !errors.Is(err, ErrFailed) { // calls fail while all nodes are down
		t.Fatal(err)
	}
	var res Result
	if err := json.Unmarshal(out.Bytes(), &res); err != nil || res.Nodes != 1 || res.Killed != 2 {
		t.Errorf("result %q, %v; want one node up and two killed", out, err)
	}
	if got := left(t, tmp); len(got) > 0 {
		t.Errorf("left are %q", got)
	}
}
