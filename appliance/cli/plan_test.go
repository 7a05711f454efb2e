package cli

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/cli/ptytest"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// planned is a cluster that plans a failover of p1, and what was asked to be carried out.
func planned(t *testing.T, result api.PlanResult, err error) (socket string, ran *[]api.PlanRun) {
	t.Helper()
	src, ran := cluster(), new([]api.PlanRun)
	p := api.Plan{
		Revision: 7, Basis: map[string]string{"group of p1": "served by p1 in epoch 1"}, Warnings: []string{"mind the gap"},
		Steps:   []api.PlanStep{{Text: "switch the group of p1 from p1 to p2"}},
		Effects: api.Effects{Users: 3, Calls: 1, Addresses: []string{}, Quorum: api.Quorum{Controllers: 3, Up: 3, Needed: 2}},
	}
	src.Planned = func(r api.PlanRequest) (api.Plan, error) {
		p.Request = r
		if r.Target == "p9" {
			p.Steps = nil
		}
		return p, nil
	}
	src.Ran = func(r api.PlanRun) (api.PlanResult, error) {
		*ran = append(*ran, r)
		if errors.Is(err, http.ErrAbortHandler) {
			panic(err) // the node ends
		}
		return result, err
	}
	return node(t, src), ran
}

const shownPlan = `Plan: worker failover p1
  1. switch the group of p1 from p1 to p2
Moves:    3 users, 1 call
Loses:    nothing
Quorum:   3 of 3 controllers up afterwards, 2 needed
Note:     mind the gap
`

// printed is what a command prints; there is closed when it holds a text.
type printed struct {
	strings.Builder
	until string
	there chan struct{}
}

func (p *printed) Write(b []byte) (int, error) {
	had := strings.Contains(p.String(), p.until)
	n, err := p.Builder.Write(b)
	if !had && strings.Contains(p.String(), p.until) {
		close(p.there)
	}
	return n, err
}

func TestAPlanIsShownFirstAndDoneAfterAYes(t *testing.T) {
	done := api.PlanResult{Result: api.Done, OutageMS: 12.34, Handover: &api.Handover{Registrations: 5, RegistrationsKept: 5, Calls: 3, CallsKept: 2}, Steps: []api.StepResult{{Text: "x", Result: api.Done, OutageMS: 12.34}}}
	t.Run("a dry run does nothing", func(t *testing.T) {
		socket, ran := planned(t, done, nil)
		run(t, Hooks{}, "", "worker", "failover", "p1", "--dry-run", "--socket", socket).is(t, shownPlan, "", OK)
		run(t, Hooks{}, "", "worker", "failover", "p1", "--yes", "--dry-run", "--socket", socket).is(t, shownPlan, "", OK)
		if len(*ran) > 0 {
			t.Errorf("carried out: %+v", *ran)
		}
	})
	t.Run("without a terminal it wants --yes", func(t *testing.T) {
		socket, ran := planned(t, done, nil)
		r := run(t, Hooks{}, "yes\n", "worker", "failover", "p1", "--socket", socket)
		if r.code != Usage || !strings.Contains(r.err, "give --yes") || len(*ran) > 0 {
			t.Errorf("%+v, carried out %v", r, *ran)
		}
	})
	t.Run("at a terminal it asks", func(t *testing.T) {
		for answer, want := range map[string]int{"y": 1, "Yes": 1, "n": 0, "": 0, "yo": 0} {
			socket, ran := planned(t, done, nil)
			r := answered(t, answer, "worker", "failover", "p1", "--socket", socket)
			if len(*ran) != want || (r.code == OK) != (want == 1) || !strings.HasPrefix(r.err, "Do it? [y/N] ") {
				t.Errorf("answer %q: %+v, carried out %v", answer, r, *ran)
			}
		}
	})
	t.Run("with --yes it is pinned to what was shown, and says the outage", func(t *testing.T) {
		socket, ran := planned(t, done, nil)
		run(t, Hooks{}, "", "worker", "failover", "p1", "--yes", "--force", "--socket", socket).
			is(t, shownPlan+"1. done, outage 12.3 ms\nResult: done, outage 12.3 ms\nKept:   5 of 5 registrations and 2 of 3 call legs\n        (counted per moved group; P-CSCFs hold no call legs)\n", "", OK)
		if len(*ran) != 1 || (*ran)[0].Basis["group of p1"] == "" || !(*ran)[0].Request.Force {
			t.Errorf("carried out: %+v", *ran)
		}
	})
	t.Run("with --yes it is seen before it is carried out", func(t *testing.T) {
		var out strings.Builder
		seen, src := "", cluster()
		src.Planned = func(r api.PlanRequest) (api.Plan, error) {
			return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "x"}}}, nil
		}
		src.Ran = func(api.PlanRun) (api.PlanResult, error) {
			seen = out.String()
			return done, nil
		}
		args := []string{"worker", "failover", "p1", "--yes", "--socket", node(t, src)}
		if code := Run(t.Context(), args, IO{strings.NewReader(""), &out, io.Discard}, Hooks{}); code != OK || !strings.HasPrefix(seen, "Plan: worker failover p1\n  1. x\n") {
			t.Errorf("%d, and seen was %q", code, seen)
		}
	})
	t.Run("steps are printed as they end", func(t *testing.T) {
		out := printed{until: "2. rolled back", there: make(chan struct{})}
		src := cluster()
		src.Planned = func(r api.PlanRequest) (api.Plan, error) {
			return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "x"}, {Text: "y"}, {Text: "z"}}}, nil
		}
		src.Steps = []api.PlanProgress{
			{Step: 1, State: api.Requested}, {Step: 1, State: api.Draining}, {Step: 1, State: api.Switching}, {Step: 1, State: api.Done, OutageMS: 8},
			{Step: 2, State: api.Requested}, {Step: 2, State: api.RolledBack, Error: "no\x1b[31m"},
		}
		src.Ran = func(api.PlanRun) (api.PlanResult, error) {
			select {
			case <-out.there:
			case <-time.After(soak.Timeout(10 * time.Second)):
				return api.PlanResult{}, errors.New("the steps are not printed")
			}
			return api.PlanResult{Result: api.Stopped, Error: "no", OutageMS: 8, Steps: []api.StepResult{
				{Result: api.Done, OutageMS: 8}, {Result: api.RolledBack}, {Result: api.NotTried},
			}}, nil
		}
		Run(t.Context(), []string{"node", "drain", "n1", "--yes", "--socket", node(t, src)}, IO{strings.NewReader(""), &out, io.Discard}, Hooks{})
		if want := "1. done, outage 8.0 ms\n2. rolled back: no\\x1b[31m\n3. not tried\nResult: stopped, outage 8.0 ms\n"; !strings.HasSuffix(out.String(), want) {
			t.Errorf("%s\nwant at its end\n%s", out.String(), want)
		}
	})
	t.Run("with --json nothing is asked", func(t *testing.T) {
		socket, ran := planned(t, done, nil)
		_, tty := ptytest.Open(t)
		for _, args := range [][]string{{"worker", "failover", "p1", "--socket", socket}, {"cluster", "recover"}, {"backup", "restore", "x"}} {
			var out, err strings.Builder
			code := Run(t.Context(), append(args, "--json"), IO{tty, &out, &err}, Hooks{})
			if code != Usage || out.Len() > 0 || !strings.Contains(err.String(), "check with --dry-run, then give --yes") || len(*ran) > 0 {
				t.Errorf("%v: %d, %q, %q, carried out %v", args, code, &out, &err, *ran)
			}
		}
	})
	t.Run("nothing to do is no failure", func(t *testing.T) {
		socket, _ := planned(t, done, nil)
		run(t, Hooks{}, "", "worker", "resume", "p9", "--yes", "--socket", socket).is(t, "nothing to do: the cluster is already in that state\n", "", OK)
		if r := run(t, Hooks{}, "", "worker", "resume", "p9", "--yes", "--json", "--socket", socket); r.code != OK || !strings.Contains(r.out, `"result": "done"`) || !strings.Contains(r.out, `"steps": []`) {
			t.Errorf("%+v", r)
		}
	})
	for _, tt := range []struct {
		result api.Outcome
		want   string
	}{
		{api.RolledBack, `{"code":"rolled_back","message":"worker drain p1: rolled back: p2 is gone","what_to_do":"nothing has changed; check the plan with --dry-run, then try again"}`},
		{api.Stopped, `{"code":"stopped","message":"worker drain p1: stopped: p2 is gone","what_to_do":"completed steps remain, and the same command runs the rest"}`},
		{api.Unknown, `{"code":"unknown","message":"worker drain p1: unknown: p2 is gone","what_to_do":"see 'bellwether audit' and 'bellwether worker list'"}`},
	} {
		t.Run("what was "+string(tt.result)+" fails", func(t *testing.T) {
			socket, _ := planned(t, api.PlanResult{Result: tt.result, Error: "p2 is gone"}, nil)
			r := run(t, Hooks{}, "", "worker", "drain", "p1", "--yes", "--json", "--socket", socket)
			if r.code != Failed || !strings.Contains(r.out, `"result": "`+string(tt.result)+`"`) || r.err != tt.want+"\n" {
				t.Errorf("%+v, want %s", r, tt.want)
			}
		})
	}
	t.Run("a node that goes away leaves it open", func(t *testing.T) {
		socket, _ := planned(t, done, http.ErrAbortHandler)
		r := run(t, Hooks{}, "", "worker", "drain", "p1", "--yes", "--socket", socket)
		if want := "bellwether: the connection to the node was lost before the result arrived; see 'bellwether audit' and 'bellwether worker list'\n"; r.code != Failed || r.err != want {
			t.Errorf("%+v, want %s", r, want)
		}
	})
	t.Run("a stale one is refused", func(t *testing.T) {
		socket, _ := planned(t, done, api.Errorf(api.Conflict, "the plan is stale: group of p1 was here, now it is there"))
		r := run(t, Hooks{}, "", "node", "drain", "n1", "--yes", "--socket", socket)
		if r.code != Failed || !strings.Contains(r.err, "the plan is stale") {
			t.Errorf("%+v", r)
		}
	})
}

func TestAuditSettingsAndAlarms(t *testing.T) {
	src := cluster()
	src.AuditTrail = api.AuditLog{Entries: []api.AuditEntry{{Seq: 1, At: at(0), Who: "root@n1", What: "worker drain", Target: "p1", Detail: "moves 3 users", Result: "done"}}}
	src.SettingOf = []api.Setting{{Name: "ha.giveback", Value: "auto", Default: true, Text: "who gives back"}}
	src.State.Alarms[0].Key = "child_crashed@n2"
	socket := node(t, src)
	run(t, Hooks{}, "", "audit", "--socket", socket).is(t, `SEQ  TIME                     WHO      WHAT          TARGET  RESULT  DETAIL
1    2026-11-30 12:00:00 UTC  root@n1  worker drain  p1      done    moves 3 users
`, "", OK)
	run(t, Hooks{}, "", "settings", "list", "--socket", socket).is(t, `SETTING      VALUE           MEANING
ha.giveback  auto (default)  who gives back
`, "", OK)
	run(t, Hooks{}, "", "settings", "set", "ha.giveback", "manual", "--socket", socket).is(t, "ha.giveback is manual on all nodes\n", "", OK)
	src.TrialEnd = at(0).Add(time.Minute)
	run(t, Hooks{}, "", "settings", "set", "ha.giveback", "auto", "--confirm", "60s", "--socket", socket).is(t,
		"ha.giveback is auto until 2026-11-30 12:01:00 UTC, then manual on all nodes\nkeep it with: bellwether settings confirm ha.giveback\n", "", OK)
	run(t, Hooks{}, "", "settings", "rollback", "ha.giveback", "--socket", socket).is(t, "ha.giveback is manual on all nodes\n", "", OK)
	run(t, Hooks{}, "", "settings", "set", "ha.giveback", "auto", "--confirm", "60s", "--json", "--socket", socket)
	run(t, Hooks{}, "", "settings", "confirm", "ha.giveback", "--socket", socket).is(t, "ha.giveback is auto on all nodes\n", "", OK)
	if r := run(t, Hooks{}, "", "settings", "set", "ha.giveback", "manual", "--confirm", "2s", "--socket", socket); r.code != Failed || !strings.Contains(r.err, "write 5 to 3600") {
		t.Errorf("two seconds to confirm: %+v", r)
	}
	run(t, Hooks{}, "", "alarm", "ack", "child_crashed@n2", "--socket", socket).is(t, "child_crashed@n2: acknowledged\n", "", OK)
	run(t, Hooks{}, "", "alarm", "unack", "child_crashed", "--socket", socket).is(t, "child_crashed: no longer acknowledged\n", "", OK)
	run(t, Hooks{}, "", "alarm", "ack", "child_crashed", "--socket", socket).is(t, "child_crashed: acknowledged\n", "", OK)
	run(t, Hooks{}, "", "alarms", "--socket", socket).is(t, `child_crashed@n2  warning since 2026-11-30 12:00:00 UTC, acknowledged by operator
  the worker process ended with signal SIGKILL
  what to do: see its log
`, "", OK)
	src.State.Alarms = nil
	run(t, Hooks{}, "", "alarms", "--socket", socket).is(t, "no alarms\n", "", OK)
	src.AuditTrail.Fault = "entry 7 was changed"
	if r := run(t, Hooks{}, "", "audit", "--json", "--socket", socket); r.code != Failed || !strings.Contains(r.err, "entry 7 was changed") {
		t.Errorf("a broken audit log: %+v", r)
	}
}

func TestAPlanThatMovesAnAddressPromisesOnlyState(t *testing.T) {
	var out strings.Builder
	a := &app{out: bufio.NewWriter(&out)}
	a.printPlan(api.Plan{Steps: []api.PlanStep{{Text: "move"}}, Effects: api.Effects{Users: 2, Addresses: []string{"n2"}}})
	if err := a.out.Flush(); err != nil {
		t.Fatal(err)
	}
	const want = "Moves:    2 users, 0 calls, the service address of n2\nLoses:    no registration or call state\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end in %q", out.String(), want)
	}
}
