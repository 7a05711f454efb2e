package plan

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

func TestNothingMovesToANodeThatIsWorseOff(t *testing.T) {
	type faults = map[string]fitness.Finding
	cable := fitness.NoCarrier("n2", "eth1")
	full := fitness.Finding{Part: fitness.Disk, Level: fitness.Degraded, Code: "disk_full", Text: "the disk of node n2 is full"}
	low := fitness.Finding{Part: fitness.Disk, Level: fitness.Warning, Code: "disk_low"}
	crashing := fitness.Finding{Part: fitness.Front, Level: fitness.Warning, Text: "the front process of node n2 has exited 3 times"}
	away := []state.Command{
		{Takeover: &state.Takeover{Group: 3, From: "p2", To: "p3", Epoch: 1, Reason: state.Silent}},
		{Takeover: &state.Takeover{Group: 4, From: "s2", To: "s3", Epoch: 1, Reason: state.Silent}},
		{MoveAddress: &state.MoveAddress{Node: "n2", From: "n2", To: "n3"}},
		{SetSynced: &state.SetSynced{Group: 3, Epoch: 2, Standby: "p2", Synced: true}},
		{SetSynced: &state.SetSynced{Group: 4, Epoch: 2, Standby: "s2", Synced: true}},
		{Set: &state.Set{Name: failover.ManualSetting + "n2", Value: "root@n1"}},
	}
	const (
		noCarrier = "node n2 is unfit: interface eth1 of node n2 has no carrier; check the cable"
		noSpace   = "node n2 is unfit: the disk of node n2 is full; free space"
		back      = "10.0.0.2 n3>n2, p2 p3>p2, s2 s3>s2, clear the failover of n2"
	)
	for _, tt := range []struct {
		name, kind, target, to string
		state                  []state.Command
		faults                 faults
		refusal                string // which force makes a warning
		steps, warning         string
	}{
		{name: "a giveback without a cable", kind: api.NodeGiveback, target: "n2", state: away, faults: faults{"n2": cable}, refusal: noCarrier},
		{name: "a giveback to a full disk", kind: api.NodeGiveback, target: "n2", state: away, faults: faults{"n2": full}, refusal: noSpace},
		{name: "a worker's giveback", kind: api.WorkerGiveback, target: "p2", state: away, faults: faults{"n2": cable}, refusal: noCarrier},
		{name: "a worker's failover", kind: api.WorkerFailover, target: "p1", faults: faults{"n2": cable}, refusal: noCarrier},
		{name: "a worker's drain", kind: api.WorkerDrain, target: "p1", faults: faults{"n2": full}, refusal: noSpace},
		{name: "a node's failover", kind: api.NodeFailover, target: "n1", faults: faults{"n2": cable}, refusal: noCarrier},
		{name: "a node's drain", kind: api.NodeDrain, target: "n1", faults: faults{"n2": cable}, refusal: noCarrier},
		{name: "an address to a named node", kind: api.NodeFailover, target: "n3", to: "n2", faults: faults{"n2": cable}, refusal: noCarrier},

		{name: "a warning is no obstacle", kind: api.NodeGiveback, target: "n2", state: away, faults: faults{"n2": low}, steps: back},
		{name: "nor is a fault of both", kind: api.NodeGiveback, target: "n2", state: away, faults: faults{"n2": full, "n3": full}, steps: back, warning: noSpace},
		{name: "with nothing to give back the fault is named", kind: api.NodeGiveback, target: "n2", faults: faults{"n2": cable}, warning: noCarrier},
		{name: "a resume leaves the address", kind: api.NodeResume, target: "n2", state: away, faults: faults{"n2": cable}, steps: "clear the failover of n2", warning: noCarrier},
		{name: "an address avoids a front that crashes", kind: api.NodeFailover, target: "n1", faults: faults{"n2": crashing},
			steps: "suspend automatic giveback to n1, p1 p1>p2, s1 s1>s2, 10.0.0.1 n1>n3, leader n1>"},
		{name: "a full disk holds an address", kind: api.NodeFailover, target: "n3", to: "n2", faults: faults{"n2": full},
			steps: "suspend automatic giveback to n3, p3 p3>p1, s3 s3>s1, 10.0.0.3 n3>n2"},
		{name: "a new leader's disk is named", kind: api.ControllerTransfer, target: "n2", faults: faults{"n2": full}, steps: "leader n1>n2", warning: noSpace},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, r := view(three(t, tt.state...)), api.PlanRequest{Kind: tt.kind, Target: tt.target, To: tt.to}
			v.Fitness = map[string]fitness.Report{}
			for node, f := range tt.faults {
				v.Fitness[node] = fitness.Report{Findings: []fitness.Finding{f}}
			}
			p, err := Make(v, r)
			switch got := outline(p, err); {
			case tt.refusal == "" && got != tt.steps:
				t.Fatalf("got  %s\nwant %s", got, tt.steps)
			case tt.refusal == "":
			case !strings.HasPrefix(got, tt.refusal) || !strings.HasSuffix(got, "--force"):
				t.Fatalf("got  %s\nwant %s", got, tt.refusal)
			default:
				r.Force, tt.warning = true, tt.refusal
				if p, err = Make(v, r); err != nil {
					t.Fatalf("by force: %v", err)
				}
			}
			said := slices.DeleteFunc(p.Warnings, func(w string) bool { return !strings.Contains(w, "unfit") })
			if len(said) != min(1, len(tt.warning)) || !strings.HasPrefix(strings.Join(said, ""), tt.warning) {
				t.Errorf("the warnings are %q, want %q", said, tt.warning)
			}
		})
	}
}
