package incident

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

// The leader learns of each fault, and can commit, only 45 s after the first.
func TestFaultsBecomeIncidentsAfterwards(t *testing.T) {
	zero := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return zero.Add(time.Duration(s) * time.Second) }
	fault := func(node, why string, from, to int) Span { return Span{1, node, why, at(from), at(to)} }
	for _, tt := range []struct {
		name   string
		faults Spans
		vacant int // from when there was no leader, until 20
		want   string
	}{
		{"a stall of all storage, with the exits and the election that follow", Spans{
			fault("n1", "disk_slow", 2, 25), fault("n2", "disk_slow", 3, 24), fault("n2", WorkerCrashed, 9, 9),
		}, 4, "disk of all nodes was slow (23s)"},
		{"one node's fault, during which its front exits twice", Spans{
			fault("n1", "disk_slow", 2, 25), fault("n1", FrontCrashed, 4, 5), fault("n1", FrontCrashed, 14, 15),
		}, 20, "disk of n1 was slow (23s)"},
		{"two faults of a node", Spans{fault("n1", "link_down", 2, 10), fault("n1", "link_down", 30, 40)},
			20, "link of n1 was down (10s), link of n1 was down (8s)"},
		{"a full disk that first shows as a failed journal", Spans{fault("n1", StoreFailed, 2, 3), fault("n1", DiskFull, 4, 60)},
			20, "disk of n1 was full (ongoing)"},
		{"a finding of a later release", Spans{fault("n2", "fan_failed", 2, 10)}, 20, "fan_failed at n2 (8s)"},
		{"a stall without an outage", Spans{fault("n2", Stalled, 2, 4)}, 20, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st, _ := state.New().Apply(1, []state.Command{
				{RaiseSchema: &state.RaiseSchema{To: state.IncidentVersion}},
				{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
				{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}},
			})
			v := View{
				Faults: tt.faults, Now: at(45), State: st, Nodes: map[string]Node{"n1": {Up: true}, "n2": {Up: true}},
				Lead: &Lead{Previous: "n2", Vacant: at(tt.vacant), Elected: at(20)},
			}
			var tracker Tracker
			for range 3 {
				for _, in := range tracker.Step(v) {
					v.State, _ = v.State.Apply(v.State.Index()+1, []state.Command{{PutIncident: &in}})
				}
				v.Now = v.Now.Add(time.Second)
			}
			var got []string
			for _, in := range List(v.State) {
				got = append(got, in.Title()+" ("+in.Lasted()+")")
			}
			if strings.Join(got, ", ") != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheCauseOfARestartOfAllNodes(t *testing.T) {
	vacant := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	restore := []state.Command{failover.Restored("n1", vacant.Add(time.Minute))}
	for _, tt := range []struct {
		name  string
		lead  Lead
		n2    Node
		state []state.Command
		want  string
	}{
		{"a stop", Lead{Vacant: vacant, Stop: Stop}, Node{Up: true}, nil, "planned: stop of all nodes"},
		{"a stop after the quorum was lost", Lead{Vacant: vacant, Stop: Stop, NoQuorum: true}, Node{Outdated: true}, nil, "quorum was lost"},
		{"a stop that needed a recovery", Lead{Vacant: vacant, Stop: Stop}, Node{Outdated: true}, nil, "all nodes went down"},
		{"a stop for a restore", Lead{Vacant: vacant, Stop: Stop}, Node{Outdated: true}, restore, "cluster was restored from a backup"},
		{"a restore on a new machine", Lead{}, Node{Outdated: true}, restore, "cluster was restored from a backup"},
		{"a stop after a restore", Lead{Vacant: vacant.Add(2 * time.Minute), Stop: Stop}, Node{Up: true}, restore, "planned: stop of all nodes"},
	} {
		st, _ := state.New().Apply(1, append(tt.state,
			state.Command{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
			state.Command{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}}))
		tt.lead.Elected = vacant.Add(time.Hour)
		got := new(Tracker).Step(View{Self: "n1", Now: tt.lead.Elected.Add(gather), State: st, Lead: &tt.lead, Nodes: map[string]Node{"n1": {Up: true}, "n2": tt.n2}})
		if len(got) != 1 || describe(got[0]).Title() != tt.want {
			t.Errorf("%s: got %+v, want only %q", tt.name, got, tt.want)
		}
	}
}

func TestAnOrderlyStopExplainsALossOfTheQuorum(t *testing.T) {
	since := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	for stopped, want := range map[time.Duration]bool{-time.Minute: true, -2 * time.Second: false, time.Second: false, time.Minute: true} {
		v := View{Now: since.Add(2 * time.Minute), Nodes: map[string]Node{"n2": {Stop: Stop, Stopped: since.Add(stopped)}}}
		if got := v.LostQuorum(since); got != want {
			t.Errorf("with a stop %v after the last leader: got %v", stopped, got)
		}
	}
}

// The old leader is back before the new one has seen it down.
func TestTheLeasesThatASlowElectionCostsBelongToTheLeadersFailure(t *testing.T) {
	at := func(s int) time.Time { return time.Date(2026, 5, 4, 12, 0, s, 0, time.UTC) }
	st, _ := state.New().Apply(1, []state.Command{
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}},
		{PutNode: &state.Node{Name: "n3", Service: netip.MustParseAddr("192.0.2.3")}},
	})
	held := Spans{{1, "n2", "n2", at(0), at(3)}, {2, "n3", "n3", at(1), at(3)}, {3, "n1", "n2", at(6), at(10)}, {4, "n1", "n3", at(7), at(10)}}
	got := new(Tracker).Step(View{
		Held: held, Now: at(10), State: st, Lead: &Lead{Previous: "n3", Vacant: at(3), Elected: at(5)},
		Nodes: map[string]Node{"n1": {Up: true}, "n2": {Up: true}, "n3": {Up: true, Started: at(7)}},
	})
	if len(got) != 1 || describe(got[0]).Title() != "n3 went down" || len(got[0].Outages) != 2 {
		t.Errorf("got %+v, want one incident of n3 with both addresses", got)
	}
}

// The link to the old leader times out after the election.
func TestALeaseThatEndsBeforeTheLeaderIsSeenDownBelongsToItsFailure(t *testing.T) {
	at := func(s int) time.Time { return time.Date(2026, 5, 4, 12, 0, s, 0, time.UTC) }
	st, _ := state.New().Apply(1, []state.Command{
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}},
	})
	held := Spans{{1, "n1", "n1", at(0), at(3)}, {2, "n1", "n1", at(4), at(10)}}
	got := new(Tracker).Step(View{
		Held: held, Now: at(10), State: st, Lead: &Lead{Previous: "n2", Vacant: at(3), Elected: at(4)},
		Nodes: map[string]Node{"n1": {Up: true}, "n2": {Seen: at(5)}},
	})
	if len(got) != 1 || describe(got[0]).Title() != "n2 went down" || len(got[0].Outages) != 1 {
		t.Errorf("got %+v, want one incident of n2 with the address of n1", got)
	}
}

// n2 held its address in between, which both n2 and the leader have forgotten in a restart.
func TestARestartedLeaderTakesNoUnknownHolderForAnOutage(t *testing.T) {
	at := func(s int) time.Time { return time.Date(2026, 5, 4, 12, 0, s, 0, time.UTC) }
	st, _ := state.New().Apply(1, []state.Command{
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}},
		{PutNode: &state.Node{Name: "n3", Service: netip.MustParseAddr("192.0.2.3")}},
	})
	held := Spans{{1, "n3", "n2", at(0), at(3)}, {2, "n3", "n2", at(7), at(20)}, {3, "n3", "n2", at(30), at(35)}}
	got := new(Tracker).Step(View{
		Held: held, Now: at(35), State: st, Lead: &Lead{Vacant: at(19), Elected: at(30)},
		Nodes: map[string]Node{"n2": {Up: true, Started: at(29)}, "n3": {Up: true, Started: at(0)}},
	})
	if len(got) != 1 || describe(got[0]).Title() != "quorum was lost" {
		t.Errorf("got %+v, want only the loss of the quorum", got)
	}
}
