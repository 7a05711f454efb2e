package cause

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// pairFacts has s1 on n1, which is down unless it has a finding, and its standby s2 on n2.
func pairFacts(t *testing.T, n1 Node, cmds ...state.Command) Facts {
	t.Helper()
	var pair []state.Command
	for _, n := range []string{"1", "2"} {
		pair = append(pair, state.Command{PutNode: &state.Node{Name: "n" + n, Controller: true, Service: netip.MustParseAddr("192.0.2." + n)}},
			state.Command{PutWorker: &state.Worker{ID: "s" + n, Kind: state.SCSCF, Node: "n" + n}})
	}
	pair = append(pair, state.Command{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}})
	st, results := state.New().Apply(1, slices.Concat(pair, cmds))
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	f := Facts{Now: time.Unix(1e9, 0), State: st, Nodes: map[string]Node{"n1": n1}, Processes: map[string]uint64{"n2": 2}}
	if len(n1.Fitness.Findings) > 0 {
		f.Processes["n1"] = 1
	}
	return f
}

// raised returns the alarms of some codes, all about n1.
func raised(codes string) (all []api.Alarm) {
	for code := range strings.FieldsSeq(codes) {
		d, _ := alarm.Find(code)
		_, subject, _ := strings.Cut(code, ":")
		all = append(all, d.Alarm(subject, "n1", ""))
	}
	return all
}

func unfitNode(part fitness.Part, code string) Node {
	return Node{Fitness: fitness.Report{Findings: []fitness.Finding{{Part: part, Level: fitness.Failed, Code: code, Text: code}}}}
}

var takenOver = state.Command{Takeover: &state.Takeover{Group: 1, From: "s1", To: "s2", Epoch: 1, Reason: state.Silent, Forced: true}}

func TestTheAdviceIsTheNextStep(t *testing.T) {
	type commands = []state.Command
	user := state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "u", Hint: 1}}
	unserve := state.Command{Unserve: &state.Unserve{Group: 1, Epoch: 1}}
	manual := state.Command{Set: &state.Set{Name: "failover.n1", Value: "root"}}
	replace := state.Command{PutMembership: &state.Membership{Revision: 1, Voters: 1, Members: []state.Member{
		{Name: "n1", Addr: "192.0.2.1:7400", Replaced: true}, {Name: "n2", Addr: "192.0.2.2:7400"},
	}}}
	third := state.Command{PutNode: &state.Node{Name: "n3", Controller: true, Service: netip.MustParseAddr("192.0.2.3")}}
	nonVoter := state.Command{PutNode: &state.Node{Name: "n3", Service: netip.MustParseAddr("192.0.2.3")}}
	for _, tt := range []struct {
		name              string
		state             commands
		n1                Node
		alarms, want, not string // of the first alarm
	}{
		{"a dead node is started", nil, Node{}, "node_down:n1", "start the node", "rejoin"},
		{"one that a restore has left behind rejoins", nil, Node{Outdated: true}, "node_down:n1", "has to rejoin", "start"},
		{"its consequences say the same", nil, Node{Outdated: true}, "too_few_voters node_down:n1", "has to rejoin", "start"},
		{"a replaced node needs a token", commands{replace}, Node{}, "node_down:n1", "cluster token n1", "start"},
		{"a dead node gets no giveback", commands{takenOver}, Node{}, "taken_over:s1", "start node n1", "giveback"},
		{"nor after an operator's failover", commands{takenOver, manual}, Node{}, "taken_over:s1", "start node n1", "giveback"},
		{"nor does an unfit one", commands{takenOver}, unfitNode(fitness.Link, "link_down"), "taken_over:s1", "check the cable", "giveback"},
		{"nor one that has failed too often", commands{takenOver}, Node{}, "frozen:s1", "start node n1", "giveback"},
		{"users without service", commands{user, unserve}, Node{}, "unserved:s1", "'bellwether recover'", "--force"},
		{"two nodes need a witness", nil, Node{}, "single_point_of_failure:n2", "add a witness", "rejoin"},
		{"three need their votes back", commands{third}, Node{Outdated: true}, "single_point_of_failure:n2", "has to rejoin", "witness"},
		{"or more controllers", commands{nonVoter}, Node{}, "single_point_of_failure:n2", "add controllers", "of two"},
		{"nobody misses an empty group", commands{unserve}, Node{Outdated: true}, "unserved:s1", "has to rejoin", "--force"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := Correlate(raised(tt.alarms), pairFacts(t, tt.n1, tt.state...))[0].WhatToDo
			if !strings.Contains(got, tt.want) || strings.Contains(got, tt.not) {
				t.Errorf("got %q, want %q and not %q", got, tt.want, tt.not)
			}
		})
	}
}

func TestNoAlarmAdvisesToStartANodeThatWouldExit(t *testing.T) {
	start := regexp.MustCompile(`(^|[;,] )start (node|(the|any) (other )?(node|controller))`)
	// These end with a leader, and no node is outdated without one. A joining node has no old data.
	others := []string{alarm.NoQuorum.Code, alarm.Silenced.Code, alarm.ControllersWaiting.Code, alarm.NodeJoining.Code}
	for _, d := range alarm.All() {
		a := Correlate([]api.Alarm{d.Alarm("s1", "n1", "")}, pairFacts(t, Node{Outdated: true}))[0]
		if start.MatchString(a.WhatToDo) && !slices.Contains(others, d.Code) {
			t.Errorf("%s: %s", d.Code, a.WhatToDo)
		}
	}
}

func TestARecoveryIsDatedByItsOwnBeginning(t *testing.T) {
	back := time.Unix(1e9, 0).Add(-time.Minute)
	for _, n1 := range []Node{{Up: true, Down: back}, {Up: true, Unfit: back}} {
		got := api.RootCauses(Correlate(raised("taken_over:s1"), pairFacts(t, n1, takenOver)))[0]
		if got.Key != "recovery:n1" || !got.Since.Equal(back) {
			t.Errorf("got %s since %v, want the recovery since %v", got.Key, got.Since, back)
		}
	}
}

func TestAnUnfitNodePagesOnce(t *testing.T) {
	now := time.Unix(1e9, 0)
	crashed := func(n Node, ago time.Duration) Node {
		n.Crashed = now.Add(-ago)
		return n
	}
	disk := unfitNode(fitness.Disk, "store_failed")
	for _, tt := range []struct {
		name         string
		n1           Node
		alarms, want string
	}{
		{"its link", unfitNode(fitness.Link, "link_down"), "link_down:n1 taken_over:s1 out_of_sync:s1 worker_down:s2 address_unreachable:192.0.2.1", "link_down:n1 worker_down:s2"},
		{"its disk", disk, "store_failed:n1 taken_over:s1 no_leader call_records_failed:n1", "store_failed:n1"},
		{"a disk explains no address", disk, "store_failed:n1 address_unreachable:192.0.2.1", "store_failed:n1 address_unreachable:192.0.2.1"},
		{"a crash is a fault of its own", crashed(disk, time.Minute), "store_failed:n1 child_crashed:front", "store_failed:n1 child_crashed:front"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var pages []string
			for _, a := range Correlate(raised(tt.alarms), pairFacts(t, tt.n1, takenOver)) {
				if !a.Suppressed {
					pages = append(pages, a.Code)
				}
			}
			if got := strings.Join(pages, " "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestALossOfServiceIsListedUnderItsCrashAndStillPages(t *testing.T) {
	f := pairFacts(t, Node{Up: true, Crashed: time.Unix(1e9, 0)})
	if got := Correlate(raised("worker_down:s1 child_crashed:worker"), f)[0]; got.Cause != "child_crashed:worker@n1" || got.Suppressed {
		t.Errorf("got %+v", got)
	}
}
