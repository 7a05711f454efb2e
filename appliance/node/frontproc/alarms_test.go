package frontproc

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func codes(list []api.Alarm) string {
	var out []string
	for _, a := range list {
		out = append(out, a.Code)
	}
	return strings.Join(out, " ")
}

func TestAlarmsFollowFromHowThingsAre(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		failed := fitness.Report{Findings: []fitness.Finding{{Part: fitness.Disk, Level: fitness.Degraded, Code: "store_failed", Text: "no space left"}}}
		w.tell(rpc.Load, rpc.LoadMsg{Fitness: failed, Refused: map[string]string{"x1": "worker x1 exists on node n9"}})
		st := n.status("two things are wrong", func(st api.Status) bool { return len(st.Alarms) == 2 })
		if got := codes(st.Alarms); got != "store_failed:n1 worker_refused:n1/x1" {
			t.Errorf("alarms %s", got)
		}
		first := st.Alarms[0].Since
		w.tell(rpc.Load, rpc.LoadMsg{Fitness: failed})
		st = n.status("one thing is wrong", func(st api.Status) bool { return len(st.Alarms) == 1 })
		if !st.Alarms[0].Since.Equal(first) {
			t.Errorf("the alarm began at %v and now says %v", first, st.Alarms[0].Since)
		}
		w.tell(rpc.Load, rpc.LoadMsg{})
		n.status("nothing is wrong", func(st api.Status) bool { return len(st.Alarms) == 0 })
		far := n.over(n.remote("n2", 2))
		far.tell(rpc.Hello, rpc.HelloMsg{Node: "n2", Front: true})
		far.propose(state.Command{PutNode: &state.Node{Name: "n2", Service: n.host(2)}})
		far.tell(rpc.ChildExit, rpc.ChildExitMsg{Child: "worker", Reason: "signal SIGKILL", At: time.Now()})
		st = n.status("another node's process ended", func(st api.Status) bool { return len(st.Alarms) == 1 })
		if a := st.Alarms[0]; a.Code != "child_crashed:worker" || a.Node != "n2" {
			t.Errorf("alarm %+v", a)
		}
		far.c.Close()
		st = n.status("a node is down", func(st api.Status) bool { return len(st.Alarms) == 2 })
		if got := codes(st.Alarms); !strings.Contains(got, "node_down:n2") {
			t.Errorf("alarms %s", got)
		}
		w.propose(state.Command{PutWorker: &state.Worker{ID: "x9", Kind: state.PCSCF, Node: "n2"}})
		w.c.Close()
		n.status("its workers are not told beside it", func(st api.Status) bool { return len(st.Alarms) == 5 })
		back := n.over(n.remote("n2", 3))
		back.tell(rpc.Hello, rpc.HelloMsg{Node: "n2", Front: true})
		n.status("the node is back, its worker is not", func(st api.Status) bool {
			return len(st.Alarms) == 5 && strings.Contains(codes(st.Alarms), "worker_down:x9")
		})
		since := n.status("all workers are down", func(st api.Status) bool { return len(st.Alarms) == 5 }).Alarms[0].Since
		if st, err := n.admin.Status(t.Context()); err != nil || !st.Alarms[0].Since.Equal(since) {
			t.Errorf("the alarm of %v is now of %v, %v", since, st.Alarms[0].Since, err)
		}
	})
}

func TestLostRegistrationsAreTold(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		w.tell(rpc.Load, rpc.LoadMsg{Groups: []rpc.GroupLoad{{Group: groups[state.SCSCF], Lost: 3, LostAgo: time.Minute}}})
		st := n.status("they are told", func(st api.Status) bool { return len(st.Alarms) == 1 })
		if a := st.Alarms[0]; !strings.HasPrefix(a.Code, "registrations_lost:") || a.Severity != "warning" || !strings.Contains(a.Text, "3 users") {
			t.Errorf("alarm %+v", a)
		}
		w.tell(rpc.Load, rpc.LoadMsg{Groups: []rpc.GroupLoad{{Group: groups[state.SCSCF], Lost: 3, LostAgo: time.Hour}}})
		n.status("after an hour they are not", func(st api.Status) bool { return len(st.Alarms) == 0 })
	})
}

func TestCallRecordsThatFailAreTold(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		w.tell(rpc.Load, rpc.LoadMsg{CDRError: "no space left", CDRLost: 2})
		st := n.status("call records fail", func(st api.Status) bool { return len(st.Alarms) == 1 })
		if a := st.Alarms[0]; a.Code != "call_records_failed:n1" || !strings.Contains(a.Text, "no space left; 2 lost") {
			t.Errorf("alarm %+v", a)
		}
		w.tell(rpc.Load, rpc.LoadMsg{Dropped: map[string]uint64{rpc.Defect: 3}})
		st = n.status("a defect is told", func(st api.Status) bool { return len(st.Alarms) == 1 && st.Alarms[0].Code == "defect:n1" })
		if a := st.Alarms[0]; !strings.Contains(a.Text, "3 internal errors") {
			t.Errorf("alarm %+v", a)
		}
		w.tell(rpc.Load, rpc.LoadMsg{CDRLost: 2})
		n.status("those that are lost stay so", func(st api.Status) bool {
			return len(st.Alarms) == 1 && strings.Contains(st.Alarms[0].Text, "lost 2 call records")
		})
		w.tell(rpc.Load, rpc.LoadMsg{})
		n.status("nothing is wrong", func(st api.Status) bool { return len(st.Alarms) == 0 })
	})
}

// A front that has just begun heard nothing of what happened before.
func TestAlarmsThatAnotherNodeKnowsAreLearnt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		far := n.over(n.remote("n2", 2))
		far.tell(rpc.Hello, rpc.HelloMsg{Node: "n2", Front: true})
		far.propose(state.Command{PutNode: &state.Node{Name: "n2", Service: n.host(2)}})
		far.propose(state.Command{PutWorker: &state.Worker{ID: "x9", Kind: state.PCSCF, Node: "n2"}})
		n.status("a worker is not there", func(st api.Status) bool { return codes(st.Alarms) == "worker_down:x9" })
		began := time.Now().Add(-5 * time.Minute).Truncate(time.Millisecond)
		far.tell(rpc.Alarms, rpc.AlarmsMsg{Alarms: []rpc.KnownAlarm{
			{Code: "child_crashed:front", Node: "n3", Text: "it ended", Since: began, Last: began.Add(time.Minute)},
			{Code: "child_crashed:worker", Node: "n3", Text: "it ended", Since: began.Add(-time.Hour), Last: began.Add(-time.Hour)}, // over
			{Code: "worker_down:x9", Node: "n2", Since: began},
			{Code: "node_down:n2", Node: "n2", Since: began}, // which this node sees
		}})
		st := n.status("what happened is told", func(st api.Status) bool { return len(st.Alarms) == 2 })
		if got := codes(st.Alarms); got != "worker_down:x9 child_crashed:front" || !st.Alarms[0].Since.Equal(began) || !st.Alarms[1].Since.Equal(began) {
			t.Errorf("since %v: %+v", began, st.Alarms)
		}
	})
}
