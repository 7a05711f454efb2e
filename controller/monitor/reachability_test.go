package monitor

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func TestANodeProbesTheNextTwoRunningNodes(t *testing.T) {
	seen := hub.Picture{Nodes: map[string]bool{}, Reports: map[string]rpc.LoadMsg{}}
	commands := []state.Command{{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}}
	for i := byte(1); i <= 32; i++ {
		name := fmt.Sprintf("n%02d", i)
		commands = append(commands, state.Command{PutNode: &state.Node{Name: name, Service: netip.AddrFrom4([4]byte{192, 0, 2, i}), P: 5060, Controller: true}})
		seen.Nodes[name], seen.Reports[name] = true, rpc.LoadMsg{}
	}
	st, results := state.New().Apply(1, append(commands,
		state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n01"}},
		state.Command{MoveAddress: &state.MoveAddress{Node: "n11", From: "n11", To: "n12"}}))
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	if got := probeTargets(st, seen, "n01"); len(got) > 0 {
		t.Errorf("probes before a P-CSCF serves: %v", got)
	}
	p1, _ := st.Worker("p1")
	seen.Loads = map[uint32]rpc.GroupLoad{p1.Group: {}}
	delete(seen.Nodes, "n11")   // down
	delete(seen.Reports, "n21") // starting
	for self, want := range map[string]string{
		"n01": "2@n02 3@n03", "n31": "32@n32 1@n01", "n10": "11@n12 12@n12 13@n13", "n20": "22@n22 23@n23",
	} {
		var got []string
		for _, target := range probeTargets(st, seen, self) {
			got = append(got, fmt.Sprintf("%d@%s", target.entry.Addr().As4()[3], target.holder))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s probes %v, want %s", self, got, want)
		}
	}
}

func TestFourLostProbesAtOneHolderRaiseAnAlarm(t *testing.T) {
	var r reachability
	lost := os.ErrDeadlineExceeded
	for _, step := range []struct {
		name, holder string
		rounds       int
		err          error
		want         string
	}{
		{"three losses are tolerated", "n2", 3, lost, ""},
		{"a failover restarts the count", "n3", 3, lost, ""},
		{"the fourth loss raises the alarm", "n3", 1, lost, "address_unreachable:192.0.2.2"},
		{"one response clears the alarm", "n3", 1, nil, ""},
		{"a node without a route does not judge", "n3", 9, syscall.ENETUNREACH, ""},
	} {
		for range step.rounds {
			r.probe([]probeTarget{{netip.MustParseAddrPort("192.0.2.2:5060"), step.holder}}, func(netip.AddrPort) error { return step.err })
		}
		if got := codes(r.alarms("n1")); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}
