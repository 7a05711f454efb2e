package simulate

import (
	"testing"
	"time"
)

// plain costs make sums that can be done in the head: a subscriber costs a
// thousandth of a core.
var plain = Costs{Registration: 600 * time.Millisecond, Call: 1200 * time.Millisecond, Subscriber: 100, User: 1000, Copy: 500}

var busy = Load{Calls: 2, Registrations: 2, Peak: 1}

func TestTheLowestLimitComesFirst(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes   int
		machine Machine
		costs   Costs
		want    Limit
	}{
		"each node has room for its partner's load": {3, Machine{Cores: 2, Memory: 1 << 40, Use: 1}, plain, Limit{"CPU", 3000}},
		"a part of the machine stays free":          {3, Machine{Cores: 2, Memory: 1 << 40, Use: 0.5}, plain, Limit{"CPU", 1500}},
		"other nodes cost CPU, too": {3, Machine{Cores: 2, Memory: 1 << 40, Use: 1},
			Costs{Registration: plain.Registration, Call: plain.Call, Peer: 0.5}, Limit{"CPU", 1500}},
		// 200 bytes of the state, and a third of 2500 as both partners' server: 1033.3 a user.
		"the state is on every node, twice":    {3, Machine{Cores: 1e9, Memory: 2 * 1_033_334, Use: 1}, plain, Limit{"memory", 1000}},
		"a front knows a million phones":       {3, Machine{Cores: 1e9, Memory: 1 << 50, Use: 1}, plain, Limit{"phones at one front", 1_500_000}},
		"a cluster has so many subscribers":    {9, Machine{Cores: 1e9, Memory: 1 << 50, Use: 1}, plain, Limit{"subscribers of one cluster", MaxSubscribers}},
		"who has nothing left serves nobody":   {3, Machine{Cores: 1, Memory: 1 << 40, Use: 1}, Costs{Call: time.Second, Peer: 1}, Limit{"CPU", 0}},
		"a process takes memory without users": {3, Machine{Cores: 1e9, Memory: 2000, Use: 1}, Costs{User: 1, Process: 1000}, Limit{"memory", 0}},
	} {
		if got := Limits(tt.nodes, busy, tt.machine, tt.costs)[0]; got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestCapacity(t *testing.T) {
	machine := Machine{Cores: 2, Memory: 1 << 40, Use: 1} // a thousand subscribers each
	for _, tt := range []struct{ subscribers, most, cells, nodes int }{
		{1, 5, 1, 3}, {3000, 5, 1, 3}, {3001, 5, 1, 4}, {5001, 5, 2, 5}, {50_000, 5, 10, 5}, {50_000, MaxNodes, 2, 32},
	} {
		if p := Capacity(tt.subscribers, tt.most, busy, machine, plain); p.Cells != tt.cells || p.Nodes != tt.nodes {
			t.Errorf("%d subscribers take %d clusters of %d nodes, want %d of %d", tt.subscribers, p.Cells, p.Nodes, tt.cells, tt.nodes)
		}
	}
	if p := Capacity(7200, 5, Load{Calls: 1, Registrations: 2, Peak: 1.5}, machine, plain); p.Calls != 3 || p.Registrations != 6 {
		t.Errorf("%v calls and %v registrations a second, want 3 and 6", p.Calls, p.Registrations)
	}
	if p := Capacity(1, 5, busy, Machine{}, plain); p.Cells != 0 || len(p.Limits) == 0 {
		t.Errorf("a machine without anything: %+v", p)
	}
}
