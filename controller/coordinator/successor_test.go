package coordinator

import (
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// A process that takes the place of another one gets no lease before the standby
// could take over what only that one and the standby knew, and it never waits for
// nothing.
func TestWhoMustWaitForTheLeaseOfItsNode(t *testing.T) {
	const (
		ms      = time.Millisecond
		elected = 10_000 * ms
		over    = elected + lease.Length + lease.Drift
		long    = time.Hour
	)
	st, results := state.New().Apply(1, []state.Command{
		{Init: &state.Init{ClusterID: "c1", Name: "test", Secret: make([]byte, 32)}},
		{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("192.0.2.1")}},
		{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2")}},
		{PutWorker: &state.Worker{ID: "s1", Kind: state.SCSCF, Node: "n1"}},
		{PutWorker: &state.Worker{ID: "s2", Kind: state.SCSCF, Node: "n2"}},
		{SetPartner: &state.SetPartner{Worker: "s1", Partner: "s2"}},
		{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2", Synced: true, Process: 22}},
	})
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		name    string
		before  uint64 // the process that this leader knows of n1; 0: none
		standby uint64
		cold    bool
		asks    uint64
		age     time.Duration
		at      time.Duration
		waits   bool
		ended   bool
	}{
		{"the one that holds it", 11, 22, false, 11, long, elected + 500*ms, false, false},
		{"another one, while the lease lasts", 11, 22, false, 12, 100 * ms, elected + 500*ms, true, false},
		{"another one, when it is over", 11, 22, false, 12, 100 * ms, over, true, true},
		{"another one, and the standby began anew", 11, 23, false, 12, 100 * ms, over, false, false},
		{"another one, and there is no standby", 11, 0, false, 12, 100 * ms, over, false, false},
		{"an old one, which a new leader does not know", 0, 22, false, 11, long, elected + 50*ms, false, false},
		{"a young one, which a new leader does not know", 0, 22, false, 12, 300 * ms, elected + 50*ms, true, false},
		{"a young one, when what a new leader does not know is over", 0, 22, false, 12, 900 * ms, over, true, true},
		{"a young one, and the standby may be about to ask", 0, 0, false, 12, 300 * ms, elected + 50*ms, true, false},
		{"a young one, and the standby has not asked", 0, 0, false, 12, 300 * ms, elected + 200*ms, false, false},
		{"a cluster that starts", 0, 0, true, 12, 300 * ms, elected + 50*ms, false, false},
		{"a process of an older version", 0, 22, false, 12, 0, elected + 50*ms, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := &reign{elected: elected, cold: tt.cold, workers: lease.Begin(3, elected, 0), machine: failover.Begin(elected, tt.cold), judged: map[string]bool{}}
			for node, instance := range map[string]uint64{"n1": tt.before, "n2": tt.standby} {
				if instance != 0 {
					r.workers.Grant(node, instance, elected, elected)
				}
			}
			m := rpc.RenewMsg{Node: "n1", Instance: tt.asks, AgeMS: tt.age.Milliseconds()}
			if got := r.mustWait(m, tt.at, st); got != tt.waits || r.workers.Ended("n1") != tt.ended {
				t.Fatalf("waits: %v, the one before ended: %v", got, r.workers.Ended("n1"))
			}
			if !tt.ended {
				return
			}
			if !r.mustWait(m, tt.at, st) {
				t.Error("it gets the lease before the groups of the node were looked at")
			}
			r.judged["n1"] = true
			if r.mustWait(m, tt.at, st) {
				t.Error("it waits again")
			}
			if _, ok := r.workers.Grant("n1", tt.asks, tt.at, tt.at); !ok {
				t.Error("it is refused then")
			}
		})
	}
}
