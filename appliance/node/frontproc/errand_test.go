package frontproc

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// electWithin is for what a majority has to agree on, beside all other tests.
const electWithin = time.Minute

// three starts the front processes of three controllers, and returns them, who
// leads first.
func three(t *testing.T) []*node {
	t.Helper()
	n1 := prepareAlone(t)
	all := []*node{n1}
	for i := 2; i <= 3; i++ {
		dir, err := os.MkdirTemp("", "bw-front-")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(dir) })
		name, a := fmt.Sprint("n", i), n1.host(i)
		b, err := pki.IssueBundle(n1.ca, name, []netip.Addr{a})
		if err == nil {
			err = b.WriteDir(identity.Dir(filepath.Join(dir, "data")))
		}
		if err != nil {
			t.Fatal(err)
		}
		cfg := *n1.cfg
		cfg.Node.Name, cfg.Node.DataDir, cfg.Node.RunDir = name, filepath.Join(dir, "data"), dir
		cfg.Cluster.Address, cfg.SIP.Address, cfg.Metrics.Listen = netip.AddrPortFrom(a, 7400), a, netip.AddrPortFrom(a, 9090)
		n := &node{t: t, cfg: &cfg, ca: n1.ca, host: n1.host, log: new(text)}
		n.connectAdmin()
		all = append(all, n)
	}
	var members []config.Controller
	for _, n := range all {
		members = append(members, config.Controller{Name: n.cfg.Node.Name, Address: n.cfg.Cluster.Address})
	}
	var open []func()
	for _, n := range all {
		n.cfg.Cluster.Controllers = members
		n.again = true // all addresses are on this machine: one that moves is in use for a moment
		open = append(open, n.launch(Options{}))
	}
	for _, wait := range open {
		wait()
	}
	leader := ""
	for _, n := range all {
		eventually.True(t, electWithin, "three nodes have a leader", func() bool {
			st, err := n.admin.Status(t.Context())
			leader = st.Leader
			return err == nil && leader != "" && len(st.Nodes) == 3 && !slices.ContainsFunc(st.Nodes, func(x api.Node) bool { return x.Version == "" || !x.Connected })
		}, func() any { return leader })
	}
	slices.SortStableFunc(all, func(a, b *node) int {
		switch leader {
		case a.cfg.Node.Name:
			return -1
		case b.cfg.Node.Name:
			return 1
		}
		return 0
	})
	return all
}

// heard is what was told of a plan.
func heard(to *[]string) func(api.PlanProgress) {
	return func(p api.PlanProgress) { *to = append(*to, fmt.Sprintf("%d %s", p.Step, p.State)) }
}

// TestPlansAndSettingsOfThreeControllers asks each of them, and ends the leader
// in the middle of a plan, while a setting waits to be confirmed.
func TestPlansAndSettingsOfThreeControllers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		all := three(t)
		one, two := pairOn(all[0], all[1].cfg.Node.Name)
		step(t, "each of them tells how far a plan is", func(t *testing.T) { tellsHowFar(t, all[:2]) }) // one leads, the other does not
		step(t, "each of them says when the certificates of all end", func(t *testing.T) {
			for _, n := range all {
				nodes, err := n.admin.Nodes(t.Context())
				if err != nil || len(nodes) != len(all) {
					t.Fatalf("%+v, %v", nodes, err)
				}
				for _, x := range nodes {
					if x.Connected && x.CertificateEnd.Before(time.Now()) {
						t.Errorf("%s says %v of %s", n.cfg.Node.Name, x.CertificateEnd, x.Name)
					}
				}
			}
		})
		tried := trySetting(t, all[1])
		step(t, "a leader that ends in the middle of a plan leaves no guess", func(t *testing.T) { endsInTheMiddle(t, all[0], all[1], one, two) })
		step(t, "a setting goes back after its leader is gone", func(t *testing.T) { goesBack(t, all[2], tried) })
	})
}

func tellsHowFar(t *testing.T, nodes []*node) {
	for i, n := range nodes {
		id := fmt.Sprint("p", i+7)
		add := api.PlanRequest{Kind: api.WorkerAdd, Target: id, WorkerKind: "p-cscf", Node: "n3"}
		p, err := n.admin.Plan(t.Context(), add)
		if err != nil {
			t.Fatal(err)
		}
		var told []string
		res, err := n.admin.RunPlan(t.Context(), api.PlanRun{Request: add, Basis: p.Basis}, heard(&told))
		if err != nil || res.Result != api.Done {
			t.Fatalf("%+v, %v", res, err)
		}
		if got, want := strings.Join(told, ", "), "1 requested, 1 done, 2 requested, 2 done"; got != want {
			t.Errorf("at %s: told %s, want %s", n.cfg.Node.Name, got, want)
		}
		if _, err := n.admin.Worker(t.Context(), id); err != nil {
			t.Errorf("who was told that it is done does not see it: %v", err)
		}
	}
}

// While a group is switched a second operator is told who does what.
func TestASwitchIsToldStepByStepAndASecondPlanWaits(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		goes := make(chan struct{})
		one.answers(func(ctx context.Context, method string, _ []byte) ([]byte, error) {
			if method != rpc.Yield {
				return nil, nil
			}
			select {
			case <-goes:
			case <-ctx.Done():
			}
			return rpc.Encode(rpc.YieldReply{Held: rpc.Held{Users: 5, Calls: 3}, Process: one.instance}), nil
		})
		two.takes(1, "s2")
		failover := api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"}
		var p api.Plan
		var err error
		eventually.True(t, within, "the plan can be made", func() bool { // a busy machine may have lost the standby
			one.propose(state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: one.group(1).Epoch, Standby: "s2", Synced: true}})
			p, err = n.admin.Plan(t.Context(), failover)
			return err == nil
		}, func() any { return err })
		run := api.PlanRun{Request: failover, Basis: p.Basis}
		var told []string
		hear := heard(&told)
		res, err := n.admin.RunPlan(t.Context(), run, func(s api.PlanProgress) {
			hear(s)
			if s.State == api.Draining {
				if _, err := n.admin.RunPlan(t.Context(), run, nil); code(err) != api.Conflict || !strings.Contains(err.Error(), "is running: worker failover s1, by ") || !strings.Contains(err.Error(), "@n1") {
					t.Errorf("a second operator is told %v", err)
				}
				close(goes)
			}
			if s.State == api.Done && s.OutageMS <= 0 {
				t.Errorf("no outage was measured: %+v", s)
			}
		})
		if err != nil || res.Result != api.Done {
			t.Fatalf("%+v, %v", res, err)
		}
		if res.Handover == nil || res.Handover.String() != "5 of 5 registrations and 2 of 3 call legs" {
			t.Errorf("its new server found %v", res.Handover)
		}
		if got, want := strings.Join(told, ", "), "1 requested, 1 draining, 1 switching, 1 done"; got != want {
			t.Errorf("told %s, want %s", got, want)
		}
	})
}

// The leader ends while a server gives a group up: whoever asked another
// controller is told what is so, or that nobody knows.
func endsInTheMiddle(t *testing.T, leader, other *node, one, two *holder) {
	one.answers(never)
	ctx := t.Context()
	carryOut := func(r api.PlanRequest, hear func(api.PlanProgress)) (api.PlanResult, error) {
		p, err := leader.admin.Plan(ctx, r) // the two processes are linked to it only
		if err != nil {
			return api.PlanResult{}, err
		}
		return other.admin.RunPlan(ctx, api.PlanRun{Request: r, Basis: p.Basis}, hear)
	}
	ended := false
	var res api.PlanResult
	var err error
	eventually.True(t, electWithin, "the plan is under way", func() bool {
		// On a busy machine the lead may have gone elsewhere, or goes just now.
		if st, e := leader.admin.Status(ctx); e != nil || st.Leader != leader.cfg.Node.Name {
			_, err = carryOut(api.PlanRequest{Kind: api.ControllerTransfer, To: leader.cfg.Node.Name}, nil)
			return false
		}
		res, err = carryOut(api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"}, func(s api.PlanProgress) {
			if s.State == api.Draining && !ended {
				ended = true
				two.c.Close() // so nobody takes the group over meanwhile
				if err := leader.stop(); err != nil {
					t.Error(err)
				}
			}
		})
		return ended
	}, func() any { return fmt.Sprintf("%+v, %v", res, err) })
	if code(err) != "unknown" && res.Result != api.Unknown && res.Result != api.RolledBack {
		t.Errorf("%+v, %v", res, err)
	}
	w, err := other.admin.Worker(t.Context(), "s1")
	if err != nil || res.Result == api.RolledBack && w.Serving != "s1" {
		t.Errorf("it is said to be %s, and the group is served by %q, %v", res.Result, w.Serving, err)
	}
}

func trySetting(t *testing.T, asked *node) api.Setting {
	t.Helper()
	s, err := asked.admin.TrySetting(t.Context(), state.GivebackSetting, "manual", 10*time.Second)
	if err != nil || s.Value != "manual" || s.Trial == nil || s.Trial.Old != "auto" || !strings.HasSuffix(s.Trial.By, "@"+asked.cfg.Node.Name) {
		t.Fatalf("%+v, %v", s, err)
	}
	return s
}

// goesBack sees a setting that nobody confirms go back, although the leader that
// took it is gone.
func goesBack(t *testing.T, third *node, s api.Setting) {
	now := func() string {
		list, err := third.admin.Settings(t.Context())
		i := slices.IndexFunc(list, func(s api.Setting) bool { return s.Name == state.GivebackSetting })
		if err != nil || i < 0 {
			return fmt.Sprint(err)
		}
		return list[i].Value
	}
	if v := now(); v != "manual" && time.Now().Before(s.Trial.Until) {
		t.Errorf("without its leader it is %s at once", v)
	}
	eventually.True(t, electWithin, "it goes back", func() bool { return now() == "auto" }, func() any { return now() })
	if early := time.Until(s.Trial.Until); early > 0 {
		t.Errorf("it went back %v too early", early)
	}
	log, err := third.admin.Audit(t.Context(), time.Time{})
	last := log.Entries[len(log.Entries)-1]
	if err != nil || log.Fault != "" || last.What != "settings rollback" || last.Who != "cluster" || last.Result != "rolled back" {
		t.Errorf("the audit log ends with %+v, %v", last, err)
	}
}
