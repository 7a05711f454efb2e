package monitor

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
)

func codes(list []api.Alarm) string {
	var out []string
	for _, a := range list {
		out = append(out, a.Code)
	}
	return strings.Join(out, " ")
}

func TestAlarms(t *testing.T) {
	at := func(m int) time.Time { return time.Unix(0, 0).Add(time.Duration(m) * time.Minute) }
	al := func(code string) api.Alarm { return api.Alarm{Code: code} }
	a := newAlarms()
	a.raise(al("crash"), at(0))
	a.hold([]api.Alarm{al("down")}, at(1))
	a.raise(al("crash"), at(2))
	a.hold([]api.Alarm{al("down"), al("disk")}, at(3))
	got := a.current(at(4))
	if codes(got) != "crash down disk" || !got[0].Since.Equal(at(0)) || !got[1].Since.Equal(at(1)) || !got[2].Since.Equal(at(3)) {
		t.Errorf("alarms %+v", got)
	}
	a.hold([]api.Alarm{al("disk")}, at(5))
	if got := codes(a.current(at(12))); got != "crash disk" {
		t.Errorf("ten minutes after the last crash: %s", got)
	}
	if got := codes(a.current(at(13))); got != "disk" {
		t.Errorf("more than ten minutes after the last crash: %s", got)
	}
	a.hold([]api.Alarm{al("down"), al("disk")}, at(64))
	if got := a.current(at(64)); codes(got) != "disk down" || !got[1].Since.Equal(at(64)) {
		t.Errorf("what holds again is new: %+v", got)
	}
	a.hold(nil, at(65))
	if got := a.current(at(65)); len(got) != 0 {
		t.Errorf("nothing holds, but: %+v", got)
	}
	for i := range 2 * maxEvents {
		a.raise(al(fmt.Sprint(i)), at(100).Add(time.Duration(i)*time.Second))
	}
	if got := a.current(at(101)); len(got) != maxEvents || got[0].Code != fmt.Sprint(maxEvents) {
		t.Errorf("%d events are kept, the oldest %s", len(got), got[0].Code)
	}
}

func TestTheWorstAlarmComesFirst(t *testing.T) {
	at := func(m int) time.Time { return time.Unix(0, 0).Add(time.Duration(m) * time.Minute) }
	a := newAlarms()
	a.raise(api.Alarm{Code: "crash", Severity: "warning"}, at(0))
	a.hold([]api.Alarm{{Code: "down", Severity: "critical"}}, at(1))
	a.hold([]api.Alarm{{Code: "down", Severity: "critical"}, {Code: "disk", Severity: "critical"}, {Code: "late", Severity: "warning"}}, at(2))
	if got := codes(a.current(at(3))); got != "down disk crash late" {
		t.Errorf("alarms %s", got)
	}
}

func TestLeadersThatChangeOftenAreCounted(t *testing.T) {
	var e elections
	at := func(s int) time.Time { return time.Unix(0, 0).Add(time.Duration(s) * time.Second) }
	for i, tt := range []struct {
		leader string
		second int
		want   int
	}{
		{"", 0, 0}, {"n1", 1, 0}, {"n1", 2, 0}, {"", 3, 0}, {"n1", 4, 0}, {"n2", 5, 1}, {"n1", 6, 2}, {"n3", 60, 3}, {"n3", 66, 2}, {"n3", 121, 0},
	} {
		if got := e.see(tt.leader, at(tt.second)); got != tt.want {
			t.Errorf("step %d: %d leaders within a minute, want %d", i, got, tt.want)
		}
	}
}

func TestWorkersThatServeNobodyForWantOfAMajorityAreTold(t *testing.T) {
	st := state.New()
	for i, c := range []state.Command{
		{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", ClusterAddr: "10.0.0.1:7400", Service: netip.MustParseAddr("10.0.0.1"), P: 5060, I: 4060, S: 6060}},
		{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n1"}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
	} {
		var res []state.Result
		if st, res = st.Apply(uint64(i+1), []state.Command{c}); res[0].Check() != nil {
			t.Fatal(res[0].Check())
		}
	}
	said := map[string]rpc.LoadMsg{"n1": {Groups: []rpc.GroupLoad{{Group: 1, Silent: true}, {Group: 2, Silent: true}}}}
	got := silentAlarms(st, said)
	if len(got) != 1 || got[0].Code != "silenced:n1" || !strings.HasPrefix(got[0].Text, "p1, s1 on node n1 stopped serving") || !strings.Contains(got[0].WhatToDo, "'bellwether recover'") {
		t.Errorf("alarms %+v", got)
	}
	said["n1"] = rpc.LoadMsg{Groups: []rpc.GroupLoad{{Group: 1}, {Group: 2}}}
	if got := silentAlarms(st, said); len(got) != 0 {
		t.Errorf("they serve, but: %+v", got)
	}
}

// What is said about a group that is away from its home, or that nobody serves, is
// what will happen, and no command is named that is refused.
func TestWhatAGroupWaitsForIsTold(t *testing.T) {
	const nobody = "its users are reassigned to other workers when their phones re-register"
	pause := state.Command{SetMode: &state.SetMode{Worker: "s1", Mode: state.Paused}}
	drain := state.Command{SetMode: &state.SetMode{Worker: "s1", Mode: state.Drained}}
	manual := state.Command{Set: &state.Set{Name: state.GivebackSetting, Value: "manual"}}
	once := state.Command{Set: &state.Set{Name: state.TakeoversSetting, Value: "1"}}
	away := state.Command{Takeover: &state.Takeover{Group: 1, From: "s1", To: "s2", Epoch: 1, Reason: state.Exit, At: time.Now().UnixMilli()}}
	back := state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 2, Standby: "s1", Synced: true, Process: 11}}
	unserved := state.Command{Unserve: &state.Unserve{Group: 1, Epoch: 1}}
	for _, tt := range []struct {
		name  string
		state []state.Command
		there map[string]uint64
		want  string
	}{
		{"it is about to go back", []state.Command{away, back}, map[string]uint64{"n1": 11, "n2": 22}, "s1 is failed over to s2: giveback once s1 has been up for a minute"},
		{"its node was failed over", []state.Command{away, back, {Set: &state.Set{Name: "failover.n1", Value: "root@n1"}}}, map[string]uint64{"n1": 11, "n2": 22},
			"s1 is failed over to s2: an operator failed n1 over; run 'bellwether node giveback n1'"},
		{"its home began anew", []state.Command{away, back}, map[string]uint64{"n1": 12, "n2": 22}, "s1 is not in sync yet"},
		{"its home is gone", []state.Command{away, back}, map[string]uint64{"n2": 22}, "s1 is down"},
		{"its home is drained", []state.Command{away, back, drain}, map[string]uint64{"n1": 11, "n2": 22}, "s1 is drained"},
		{"its home is paused", []state.Command{away, back, pause}, map[string]uint64{"n1": 11, "n2": 22}, "s1 is paused"},
		{"by hand only", []state.Command{away, back, manual}, map[string]uint64{"n1": 11, "n2": 22}, "ha.giveback is manual"},
		{"it was taken over too often", []state.Command{away, back, once}, map[string]uint64{"n1": 11, "n2": 22}, "too many failovers"},
		{"nobody serves it, and its standby is there", []state.Command{unserved}, map[string]uint64{"n2": 22}, "run 'bellwether recover'"},
		{"nobody serves it, and both are gone", []state.Command{unserved}, nil, "start node n1 or restore connectivity; if it is permanently lost, " + nobody},
	} {
		st := state.New()
		for _, c := range append([]state.Command{
			{PutNode: &state.Node{Name: "n1", ClusterAddr: "10.0.0.1:7400", Service: netip.MustParseAddr("10.0.0.1"), P: 5060, I: 4060, S: 6060}},
			{PutNode: &state.Node{Name: "n2", ClusterAddr: "10.0.0.2:7400", Service: netip.MustParseAddr("10.0.0.2"), P: 5060, I: 4060, S: 6060}},
			{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
			{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}},
			{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}},
			{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2", Synced: true}},
			{Assign: &state.Assign{Kind: state.SCSCF, User: "user", Hint: 1}},
		}, tt.state...) {
			var res []state.Result
			if st, res = st.Apply(st.Index()+1, []state.Command{c}); res[0].Check() != nil {
				t.Fatalf("%s: %v", tt.name, res[0].Check())
			}
		}
		said, facts := "", cause.Facts{Now: time.Now(), State: st, Processes: tt.there}
		for _, a := range cause.Correlate(pairAlarms(facts), facts) {
			if a.Code == "taken_over:s1" || a.Code == "unserved:s1" {
				said = a.Text + "; " + a.WhatToDo
			}
		}
		if !strings.Contains(said, tt.want) {
			t.Errorf("%s: it says %q, want %q in it", tt.name, said, tt.want)
		}
	}
}
