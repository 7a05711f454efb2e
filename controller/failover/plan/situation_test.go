package plan

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

func TestEachSituationHasItsWayBack(t *testing.T) {
	type answers = map[string]membership.Answer
	one, two, four := []string{"n2"}, []string{"n2", "n3"}, []string{"n2", "n3", "n4", "n5"}
	all, up, led := []string{"n1", "n2", "n3"}, membership.Answer{HasLog: true}, membership.Answer{HasLog: true, Leader: "n2"}
	says := func(v membership.Verdict) answers { return answers{"n2": {HasLog: true, Leader: "n2", Verdict: v}} }
	for _, tt := range []struct {
		name            string
		s               Situation
		action, off, in string
	}{
		{"all is well", Situation{Others: two, Answers: answers{"n2": up, "n3": up}, Leader: "n1"}, api.RecoverNothing, "", "all users have service"},
		{"a node is down, and has failed over", Situation{Others: two, Answers: answers{"n2": up}, Leader: "n1"}, api.RecoverNothing, "", "n3 is down"},
		{"no other server can probe this one", Situation{Others: one, Leader: "n1", Unconfirmed: []string{"n1"}}, api.RecoverUnconfirmed, "", "n2 is down"},
		{"a clone runs", Situation{Process: Stopped, Others: one, Answers: answers{"n2": led}, Twin: "at 192.0.2.1:7400"}, api.RecoverByChoice, "", "stop that one first"},
		{"standbys were not promoted", Situation{Others: two, Leader: "n1", Outages: []Outage{{"p3", "n3", true, false}, {"s2", "n2", true, false}, {"s3", "n3", true, false}}},
			api.RecoverByFailover, "n2 n3", "p3, s2 and s3 have no service"},
		{"one of the groups has no copy", Situation{Others: two, Leader: "n1", Outages: []Outage{{"p3", "n3", true, false}, {"p2", "n2", false, false}}},
			api.RecoverByFailover, "n3", "start n2 for p2"},
		{"both workers of a group are down", Situation{Others: two, Leader: "n1", Outages: []Outage{{"p2", "n2", false, false}}}, api.RecoverByStart, "", "start n2"},
		{"so are those of the mailboxes", Situation{Others: two, Leader: "n1", Outages: []Outage{{"v2", "n2", false, true}}}, api.RecoverByStart, "", "mailboxes need a backup"},
		{"the cluster has gone on without both", Situation{Others: two, Leader: "n1", Outdated: two, Outages: []Outage{{"p2", "n2", false, false}}},
			api.RecoverByWaiting, "", "register again n2 and n3 are down: run 'sudo bellwether recover' there"},
		{"the node of a group answers", Situation{Others: two, Answers: answers{"n3": up}, Leader: "n1", Outages: []Outage{{"p3", "n3", true, false}}},
			api.RecoverByWaiting, "", "worker process of n3"},

		{"the voter of two is down", Situation{Others: one, Voters: one}, api.RecoverByTakeover, "n2", "when n2 is back"},
		{"the voter of two starts alone", Situation{Others: one, Voters: all[:1], NeverLed: true}, api.RecoverByTakeover, "n2", ""},
		{"the voter of two answers", Situation{Others: one, Voters: one, Answers: answers{"n2": up}}, api.RecoverByWaiting, "", "elect"},
		{"the voter of two has lost its disk", Situation{Others: one, Voters: one, Answers: answers{"n2": {}}}, api.RecoverByWaiting, "", "only n1 has"},
		{"the other of two is down before the first copy", Situation{Others: one, Log: LogEmpty}, api.RecoverByStart, "", "start n2"},
		{"two of three are down", Situation{Others: two, Voters: all, Active: true}, api.RecoverAlone, "n2 n3", "permanently lost"},
		{"three of five are down", Situation{Others: four, Voters: append(all, "n4", "n5"), Answers: answers{"n2": up}, Active: true}, api.RecoverAlone, "n3 n4 n5", ""},
		{"the node serves alone already", Situation{Others: two, Voters: all, Active: true, Alone: true}, api.RecoverByStart, "", "stop all nodes"},
		{"one of three starts alone", Situation{Others: two, Voters: all, Active: true, NeverLed: true}, api.RecoverByStart, "", "start n2 and n3"},
		{"a witness is left", Situation{Others: two, Voters: all}, api.RecoverByStart, "", ""},
		{"the others have a leader", Situation{Others: two, Voters: all, Answers: answers{"n3": led}, Active: true}, api.RecoverByWaiting, "", "n2 leads"},
		{"an election is under way", Situation{Others: two, Voters: all, Answers: answers{"n3": up}, Active: true}, api.RecoverByWaiting, "", "elect"},
		{"all disks are lost", Situation{Others: two, Answers: answers{"n2": {}, "n3": {}}, Log: LogEmpty}, api.RecoverByRestore, "", "backup restore"},

		{"the others answer with a handshake that fails", Situation{Others: two, Voters: all, Answers: answers{"n2": {Rejection: "n2's clock"}, "n3": {Rejection: "n3's"}}, Active: true},
			api.RecoverByWaiting, "", "n2's clock; n3's"},
		{"so does the voter of two", Situation{Others: one, Voters: one, Answers: answers{"n2": {Rejection: "n2's clock"}}}, api.RecoverByWaiting, "", "compare the clocks"},
		{"they do so to a stopped node", Situation{Process: Stopped, Others: two, Answers: answers{"n2": {Rejection: "n2's clock"}}}, api.RecoverByWaiting, "", "n2's clock"},
		{"one does so to the leader", Situation{Others: two, Answers: answers{"n2": up, "n3": {Rejection: "n3's clock"}}, Leader: "n1"}, api.RecoverNothing, "", "n3's clock"},

		{"the node is starting", Situation{Process: Unresponsive}, api.RecoverByWaiting, "", ""},
		{"it has exited after a takeover", Situation{Process: Stopped, Others: one, Superseded: true, Answers: answers{"n2": led}, Differences: nothingOnlyHere}, api.RecoverByRejoin, "", "n2 has taken over"},
		{"and the survivor is down", Situation{Process: Stopped, Others: one, Superseded: true}, api.RecoverByRejoin, "n1", "do not rejoin"},
		{"another node was recovered", Situation{Process: Stopped, Others: two, Answers: says(membership.Outdated), Differences: nothingOnlyHere}, api.RecoverByRejoin, "", ""},
		{"it was restored beside the old cluster", Situation{Process: Stopped, Others: two, Answers: says(membership.Overruled)}, api.RecoverByStart, "", "stop all other"},
		{"it has joined after a backup", Situation{Process: Stopped, Others: two, Answers: says(membership.Stranger)}, api.RecoverByJoin, "", "call records that only n1 has"},
		{"it was replaced", Situation{Process: Stopped, Others: two, Answers: says(membership.Revoked)}, api.RecoverByJoin, "", "cluster token n1"},
		{"it is only stopped", Situation{Process: Stopped, Others: two, Answers: answers{"n2": led}}, api.RecoverByStart, "", "start node n1"},
		{"another node waits for it", Situation{Process: Stopped, Others: two, Answers: answers{"n2": up}}, api.RecoverByStart, "", "start node n1"},
		{"both of two are stopped", Situation{Process: Stopped, Others: one}, api.RecoverByStart, "", "start node n1"},
		{"all of three are down", Situation{Process: Stopped, Others: two}, api.RecoverFromLog, "n2 n3", ""},
		{"it has just been recovered", Situation{Process: Stopped, Others: two, OnlyVoter: true}, api.RecoverByStart, "", "start node n1"},
		{"all are down, and its log is damaged", Situation{Process: Stopped, Others: two, Log: LogDamaged}, api.RecoverByStart, "", "start n2 and n3"},
		{"the log of a lone node is damaged", Situation{Process: Stopped, Log: LogDamaged}, api.RecoverByRestore, "", ""},
		{"it is gone", Situation{Process: Stopped, Log: LogEmpty}, api.RecoverByRestore, "", ""},
		{"only entries are damaged", Situation{Process: Stopped, Log: LogAltered, OnlyVoter: true}, api.RecoverFromLog, "", ""},
	} {
		tt.s.Self = "n1"
		if r := Choose(tt.s); r.Action != tt.action || strings.Join(r.Off, " ") != tt.off || !strings.Contains(fmt.Sprint(r.Reason, r.Next), tt.in) {
			t.Errorf("%s: got %+v, want %s with %q off, and %q", tt.name, r, tt.action, tt.off, tt.in)
		}
	}
}

func TestARecoveryRunsOnlyWithTheNamesOfTheNodesThatAreOff(t *testing.T) {
	request := api.PlanRequest{Kind: api.Recover}
	v := view(three(t, state.Command{Unserve: &state.Unserve{Group: 5, Epoch: 1}}))
	v.Self, v.Membership = "n1", membership.Initial([]state.Member{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}})
	delete(v.Up, "n3")
	shown, err := Make(v, request)
	if err != nil || len(shown.Actions) != 2 || !shown.Actions[0].Switch.Forced {
		t.Fatalf("got %+v, %v; want one plan that forces both groups of n3", shown, err)
	}
	for _, tt := range []struct {
		off     string
		answers bool
		want    string
	}{{"n3", false, "<nil>"}, {"", false, "give --off n3"}, {"n3 n2", false, "n2 answers"}, {"n3 n1", false, "n1 is this one"}, {"n4", false, "no node is called"}, {"n3", true, "n3 answers"}} {
		if tt.answers {
			v.Answers = map[string]membership.Answer{"n3": {}}
		}
		now, err := Make(v, request)
		if err == nil {
			err = Admit(api.PlanRun{Request: request, Basis: shown.Basis, Off: strings.Fields(tt.off)}, now)
		}
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestAPlanThatPromotesAnIncompleteCopyNamesALoss(t *testing.T) {
	type commands = []state.Command
	synced := func(in bool) state.Command {
		return state.Command{SetSynced: &state.SetSynced{Group: 7, Epoch: 1, Standby: "x1", Synced: in, Process: 11}}
	}
	for _, kind := range []state.Kind{state.SCSCF, state.Voicemail, state.WebCall} {
		for _, tt := range []struct {
			name    string
			state   commands
			process uint64
			loses   bool
		}{
			{"in sync", commands{synced(true)}, 11, false},
			{"restarted since", commands{synced(true)}, 12, true},
			{"out of sync", commands{synced(false)}, 11, true},
		} {
			v := view(three(t, append(commands{
				{PutWorker: &state.Worker{ID: "x3", Kind: kind, Node: "n3"}}, {PutWorker: &state.Worker{ID: "x1", Kind: kind, Node: "n1"}},
				{SetPartner: &state.SetPartner{Worker: "x3", Partner: "x1"}},
			}, tt.state...)...))
			v.Self, v.Membership = "n1", membership.Initial([]state.Member{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}})
			v.Processes = map[string]uint64{"n1": tt.process}
			delete(v.Up, "n3")
			p, err := Make(v, api.PlanRequest{Kind: api.Recover})
			if err != nil {
				t.Fatal(err)
			}
			if e := p.Effects; (e.Lost+e.Exposed+len(e.Data) > 0) != tt.loses {
				t.Errorf("a standby of kind %s that is %s: %+v", kind, tt.name, e)
			}
		}
	}
}
