package frontproc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/packaging/eventually"
)

func code(err error) api.Code {
	var e *api.Error
	errors.As(err, &e)
	if e == nil {
		return ""
	}
	return e.Code
}

func TestAPlanIsCarriedOutOnceAndWrittenDown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		add := api.PlanRequest{Kind: api.WorkerAdd, Target: "p7", WorkerKind: "p-cscf", Node: "n1"}
		p, err := n.admin.Plan(ctx, add)
		if err != nil || len(p.Steps) != 2 {
			t.Fatalf("Plan = %+v, %v", p, err)
		}
		run := api.PlanRun{Request: add, Basis: p.Basis}
		res, err := n.admin.RunPlan(ctx, run, nil)
		if err != nil || res.Result != api.Done {
			t.Fatalf("RunPlan = %+v, %v", res, err)
		}
		if w, err := n.admin.Worker(ctx, "p7"); err != nil || w.Node != "n1" || w.Sync != "none" {
			t.Errorf("Worker = %+v, %v", w, err)
		}
		if _, err := n.admin.RunPlan(ctx, run, nil); code(err) != api.Conflict {
			t.Errorf("carried out twice: %v", err)
		}
		pause := api.PlanRequest{Kind: api.WorkerPause, Target: "p7"}
		if p, err = n.admin.Plan(ctx, pause); err != nil {
			t.Fatal(err)
		}
		old := api.PlanRun{Request: api.PlanRequest{Kind: api.WorkerResume, Target: "p7"}, Basis: p.Basis}
		if res, err := n.admin.RunPlan(ctx, api.PlanRun{Request: pause, Basis: p.Basis}, nil); err != nil || res.Result != api.Done {
			t.Fatalf("pause = %+v, %v", res, err)
		}
		if _, err := n.admin.RunPlan(ctx, old, nil); code(err) != api.Conflict || !strings.Contains(err.Error(), "worker p7 was in service, now it is paused") {
			t.Errorf("a stale plan: %v", err)
		}
		log, err := n.admin.Audit(ctx, time.Time{})
		if err != nil || log.Fault != "" {
			t.Fatalf("Audit = %+v, %v", log, err)
		}
		var lines []string
		for _, e := range log.Entries {
			if !strings.HasSuffix(e.Who, "@n1") {
				t.Errorf("who is %q", e.Who)
			}
			lines = append(lines, e.What+" "+e.Target+" "+e.Result)
		}
		want := "worker add p7 begun, worker add p7 done, worker pause p7 begun, worker pause p7 done"
		if got := strings.Join(lines, ", "); got != want {
			t.Errorf("the audit log has %s, want %s", got, want)
		}
	})
}

func TestCallRecordsOfANodeThatIsNotLinkedAreMissed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		w.answers(func(_ context.Context, method string, _ []byte) ([]byte, error) {
			switch records := []cdr.Record{{CallID: "c1"}}; method {
			case rpc.Node:
				return rpc.Encode(replica.Reply{Records: records}), nil
			}
			return nil, nil
		})
		for i, name := range []string{"n2", "without-workers"} {
			if r := w.propose(state.Command{PutNode: &state.Node{Name: name, Service: n.host(2 + i)}}); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		for _, id := range []string{"p8", "p9"} {
			if r := w.propose(state.Command{PutWorker: &state.Worker{ID: id, Kind: state.PCSCF, Node: "n2"}}); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		l, err := n.admin.CallRecords(t.Context(), api.CallRecordQuery{Limit: 10})
		if err != nil || len(l.Records) != 1 || l.Silent != 1 {
			t.Errorf("CallRecords = %+v, %v; want one record, and one node that is silent", l, err)
		}
	})
}

func TestSettingsAreCheckedAndWrittenDown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		if s, err := n.admin.Set(ctx, "ha.giveback", "manual"); err != nil || s.Value != "manual" || s.Default {
			t.Errorf("Set = %+v, %v", s, err)
		} else if fmt.Sprintf("%v %s", s.Words, s.Otherwise) != "[auto manual] auto" {
			t.Errorf("it says that it may be %v, and is %s otherwise", s.Words, s.Otherwise)
		}
		for name, value := range map[string]string{"ha.giveback": "perhaps", "ha.takeovers_per_hour": "0", "sip.domain": "x.test"} {
			if _, err := n.admin.Set(ctx, name, value); err == nil {
				t.Errorf("%s could be set to %q", name, value)
			}
		}
		if s, err := n.admin.Set(ctx, "ha.giveback", ""); err != nil || s.Value != "auto" || !s.Default {
			t.Errorf("Set to the default = %+v, %v", s, err)
		}
		log, err := n.admin.Audit(ctx, time.Time{})
		if err != nil || len(log.Entries) != 2 || log.Entries[0].Detail != "ha.giveback is manual" {
			t.Errorf("Audit = %+v, %v", log, err)
		}
	})
}

// The audit log holds 10,000 lines: what is removed together takes one.
func TestSubscribersRemovedTogetherAreOneLine(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		n.add(subscriber("alice"), subscriber("bob"), subscriber("carol"))
		before, err := n.admin.Audit(ctx, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.admin.RemoveSubscribers(ctx, []string{"nobody@ims.test", "alice@ims.test", "bob@ims.test"}); err != nil {
			t.Fatal(err)
		}
		log, err := n.admin.Audit(ctx, time.Time{})
		if err != nil || len(log.Entries) != len(before.Entries)+1 {
			t.Fatalf("Audit = %+v, %v", log, err)
		}
		if e := log.Entries[len(before.Entries)]; e.What != "subscriber remove" || e.Target != "alice@ims.test" || e.Detail != "and 1 more, up to bob@ims.test" {
			t.Errorf("the line is %+v", e)
		}
		since := log.Entries[len(log.Entries)-1].At
		if late, err := n.admin.Audit(ctx, since); err != nil || late.Fault != "" || len(late.Entries) == 0 || late.Entries[0].At.Before(since) {
			t.Errorf("Audit since the last line = %+v, %v", late, err)
		}
		if page, err := n.admin.Subscribers(ctx, api.SubscriberQuery{}); err != nil || len(page.Subscribers) != 1 || page.Subscribers[0].IMPI != "carol@ims.test" {
			t.Errorf("left are %+v, %v", page, err)
		}
	})
}

func TestABackupOfARunningNodeCanBeVerified(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		n.add(subscriber("alice"))
		b, err := n.admin.Backup(ctx, "")
		if err != nil || b.Subscribers != 1 || b.Nodes != 1 {
			t.Fatalf("Backup = %+v, %v", b, err)
		}
		key, _ := backup.ReadKey(b.Key)
		if m, err := backup.Verify(ctx, b.File, key, nil); err != nil || m.Manifest.Parts[0].SHA256 != b.SHA256 || m.State.SubscriberCount() != 1 {
			t.Errorf("Verify = %+v, %v", m, err)
		}
		if _, err := n.admin.Backup(ctx, b.File); code(err) != api.Conflict {
			t.Errorf("overwritten: %v", err)
		}
	})
}

// What was taken by force is done when its new server says that it serves it, and
// not possible where that one is not there.
func TestAForcedFailoverIsDoneWhenTheGroupIsServed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, _ := pairOfTwo(t)
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		one.propose(state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}}) // else it is taken over without force
		one.answers(func(context.Context, string, []byte) ([]byte, error) { return nil, errors.New("it does not let go") })
		one.stop()
		force := api.PlanRequest{Kind: api.WorkerFailover, Target: "s1", Force: true}
		p, err := n.admin.Plan(ctx, force)
		if err != nil {
			t.Fatal(err)
		}
		if res, err := n.admin.RunPlan(ctx, api.PlanRun{Request: force, Basis: p.Basis}, nil); err != nil || res.Result != api.Unknown || !strings.Contains(res.Error, "has not reported it active") {
			t.Errorf("s2 says nothing: %+v, %v", res, err)
		}
		one.c.Close()
		force.Target = "s2"
		eventually.True(t, within, "nothing goes to the process that is gone", func() bool {
			p, err = n.admin.Plan(ctx, force)
			return code(err) == api.Conflict && strings.Contains(err.Error(), "is down; start node n1")
		}, func() any { return err })
	})
}
