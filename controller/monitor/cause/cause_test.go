package cause

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestWhatPages(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	ago := func(minutes time.Duration) time.Time { return now.Add(-minutes * time.Minute) }
	var pair []state.Command
	for _, n := range []string{"1", "2"} {
		pair = append(pair, state.Command{PutNode: &state.Node{Name: "n" + n, Service: netip.MustParseAddr("192.0.2." + n)}},
			state.Command{PutWorker: &state.Worker{ID: "s" + n, Kind: state.SCSCF, Node: "n" + n}})
	}
	pair = append(pair, state.Command{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}}, state.Command{SetPartner: &state.SetPartner{Worker: "s2", Partner: "s1"}})
	move := func(r state.Reason) state.Command {
		return state.Command{Takeover: &state.Takeover{Group: 1, From: "s1", To: "s2", Epoch: 1, Reason: r, Forced: true}}
	}
	failed, moved := move(state.Silent), move(state.Planned)
	drain := state.Command{SetMode: &state.SetMode{Worker: "s1", Mode: state.Drained}}
	order := state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{Who: "root", What: api.WorkerFailover, Target: "s1"}}}
	keeps := state.Command{Set: state.CallRecordStatus{KeepDays: 30}.Set("n1")}
	const away = "taken_over:s1 out_of_sync:s1 out_of_sync:s2"
	type commands = []state.Command
	for _, tt := range []struct {
		name         string
		state        commands
		n1           Node
		alarms, want string
	}{
		{"a dead node pages once", commands{failed}, Node{}, "node_down:n1 too_few_voters " + away, "node_down:n1"},
		{"its recovery does not", commands{failed}, Node{Down: ago(2)}, away, ""},
		{"consequences outlive their cause", commands{failed}, Node{Down: ago(4)}, away, away},
		{"an old crash explains nothing", commands{failed}, Node{Crashed: ago(4)}, "child_crashed:worker taken_over:s1", "child_crashed:worker taken_over:s1"},
		{"an operator's failover", commands{order, moved}, Node{}, "taken_over:s1", ""},
		{"it does not explain a standby", commands{order, moved}, Node{}, "out_of_sync:s1", "out_of_sync:s1"},
		{"nor a crash", commands{order, moved}, Node{}, "node_down:n1 " + away, "node_down:n1"},
		{"a handover that nobody asked for", commands{moved}, Node{}, "taken_over:s1", "taken_over:s1"},
		{"a reboot", commands{moved}, Node{Stopped: ago(9)}, "node_down:n1 " + away, ""},
		{"a reboot that does not end", commands{moved}, Node{Stopped: ago(11)}, "node_down:n1 " + away, "node_down:n1"},
		{"a drained node is off", commands{drain, moved}, Node{}, "node_down:n1 drained:s1 " + away, ""},
		{"it took a group with it", commands{drain}, Node{Stopped: ago(1)}, "node_down:n1 drained:s1", "node_down:n1"},
		{"no service during maintenance", commands{drain, moved}, Node{}, "node_down:n1 worker_down:s1 trunk_down:t", "worker_down:s1 trunk_down:t"},
		{"no quorum during maintenance", commands{drain, moved}, Node{}, "node_down:n1 no_quorum silenced:n2", "no_quorum"},
		{"call records have one copy while their other node is down", commands{failed, keeps}, Node{}, "node_down:n1 call_records_one_copy:n2", "node_down:n1"},
		{"or is short of space", commands{keeps}, Node{}, "disk_low:n1 call_records_one_copy:n2", "disk_low:n1"},
		{"or for no known cause", commands{keeps}, Node{}, "call_records_one_copy:n2", "call_records_one_copy:n2"},
		{"a full disk", commands{failed}, Node{}, "store_failed:n1 disk_full:n1 disk_low:n1 disk_low:n2 " + away, "disk_full:n1 disk_low:n2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st, results := state.New().Apply(1, slices.Concat(pair, tt.state))
			for _, r := range results {
				if r.Err != nil {
					t.Fatal(r.Err)
				}
			}
			var alarms []api.Alarm
			for code := range strings.FieldsSeq(tt.alarms) {
				a := api.Alarm{Code: code, Node: "n1", Since: ago(1)}
				if strings.HasSuffix(code, "2") {
					a.Node = "n2"
				}
				alarms = append(alarms, a)
			}
			var pages []string
			for _, a := range Correlate(alarms, Facts{Now: now, State: st, Nodes: map[string]Node{"n1": tt.n1}}) {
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

func TestAPauseThatIsForgottenPages(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	for _, code := range []string{"paused:s1", "drained:s1"} {
		for age, pages := range map[time.Duration]bool{23 * time.Hour: false, 25 * time.Hour: true} {
			a := Correlate([]api.Alarm{{Code: code, Node: "n1", Since: now.Add(-age)}}, Facts{Now: now, State: state.New()})[0]
			if a.Suppressed == pages || a.Planned == pages {
				t.Errorf("after %v: %+v", age, a)
			}
		}
	}
}
