package monitor

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func TestANodeProbesTheNextTwoRunningNodes(t *testing.T) {
	seen, fronts := hub.Picture{Nodes: map[string]bool{}}, map[string]frontReport{}
	commands := []state.Command{{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}}
	for i := byte(1); i <= 32; i++ {
		name := fmt.Sprintf("n%02d", i)
		commands = append(commands, state.Command{PutNode: &state.Node{Name: name, Service: netip.AddrFrom4([4]byte{192, 0, 2, i}), P: 5060, Controller: true}})
		seen.Nodes[name], fronts[name] = true, frontReport{}
	}
	st, results := state.New().Apply(1, append(commands,
		state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.PCSCF, Node: "n01"}},
		state.Command{MoveAddress: &state.MoveAddress{Node: "n11", From: "n11", To: "n12"}}))
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	if got := peerTargets(st, seen, fronts, "n01"); len(got) > 0 {
		t.Errorf("probes before a P-CSCF serves: %v", got)
	}
	p1, _ := st.Worker("p1")
	seen.Loads = map[uint32]rpc.GroupLoad{p1.Group: {}}
	delete(seen.Nodes, "n11") // down
	delete(fronts, "n21")     // starting
	for self, want := range map[string]string{
		"n01": "2@n02 3@n03", "n31": "32@n32 1@n01", "n10": "11@n12 12@n12 13@n13", "n20": "22@n22 23@n23",
	} {
		var got []string
		for _, target := range peerTargets(st, seen, fronts, self) {
			got = append(got, fmt.Sprintf("%d@%s", target.At.Addr().As4()[3], target.holder))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s probes %v, want %s", self, got, want)
		}
	}
}

func TestProbesThatAreLostAtOneHolderRaiseAnAlarm(t *testing.T) {
	entry := netip.MustParseAddrPort("192.0.2.2:5060")
	st, _ := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n2", Service: entry.Addr(), P: entry.Port(), Controller: true}},
	})
	var r reachability
	lost, now := os.ErrDeadlineExceeded, time.Now()
	for _, step := range []struct {
		name, holder string
		probes       int
		err          error
		fails        bool
		want         string
	}{
		{"an address is not trusted before its first answer", "n3", 0, nil, true, ""},
		{"one answer will do", "n3", 1, nil, false, ""},
		{"two losses are tolerated", "n3", 2, lost, false, ""},
		{"the third is not", "n3", 1, lost, true, ""},
		{"a failover restarts the count", "n2", 9, lost, true, ""},
		{"losses that last raise the alarm", "n2", 1, lost, true, "address_unreachable:192.0.2.2"},
		{"answers clear it", "n2", 3, nil, false, ""},
		{"a node without a route does not judge", "n2", 20, errNoPath, false, ""},
	} {
		target := probeTarget{fitness.Port{At: entry}, step.holder}
		r.aim([]probeTarget{target})
		for range step.probes {
			now = now.Add(time.Second)
			r.note(r.due(true, "n1")[target], step.err, now)
		}
		if got := codes(r.alarms(st, "n1", now)); got != step.want || (r.failure(target) != nil) != step.fails {
			t.Errorf("%s: alarms %q, want %q; failure: %v", step.name, got, step.want, r.failure(target))
		}
	}
}
