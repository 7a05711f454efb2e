package coordinator

import (
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

func freshReign() *reign {
	return &reign{workers: lease.Begin(1, 0, 0), fronts: lease.Begin(1, 0, 0), heard: map[string]hearing{}, measured: map[string]hearing{}, fenced: map[string]int{}, silenced: map[string]int{}}
}

func TestTwoLeasesOfOneRequestAreGrantedEachByItself(t *testing.T) {
	const came = time.Minute
	for _, tt := range []struct {
		name          string
		before        func(r *reign)
		worker, front bool
	}{
		{"nothing is being moved", func(*reign) {}, true, true},
		{"a group is being taken over", func(r *reign) { r.fenced["n1"]++ }, false, true},
		{"an address is being moved", func(r *reign) { r.silenced["n1"]++ }, true, false},
		{"another front holds the lease", func(r *reign) { r.fronts.Grant("n1", 3, came-1, came-1) }, true, false},
	} {
		r := freshReign()
		tt.before(r)
		reply, _ := r.grant(renewRequest{Msg: rpc.RenewMsg{Node: "n1", Instance: 1}, WithFront: 2}, came, came+stepEvery, state.New())
		if reply.Granted != tt.worker || reply.Front.Granted != tt.front {
			t.Errorf("%s: %+v", tt.name, reply)
		}
		if counted := r.fronts.Instance("n1") == 2 && r.fronts.Ends("n1") == came+lease.Length+lease.Drift; counted != tt.front {
			t.Errorf("%s: the leader counts the front's lease: %v", tt.name, counted)
		}
	}
}

func TestARequestThatWasOvertakenUndoesNothing(t *testing.T) {
	r := freshReign()
	r.grant(renewRequest{Msg: rpc.RenewMsg{Node: "n1", Instance: 1}}, 2, 3, state.New())
	r.grant(renewRequest{Msg: rpc.RenewMsg{Node: "n1", Instance: 1, FrontStill: true}}, 1, 3, state.New())
	if r.heard["n1"].frontStill || r.sight.last != 2 {
		t.Errorf("%+v, %+v", r.heard, r.sight)
	}
}

func TestAFrontTakesALeaseOnlyWithTheLeadersState(t *testing.T) {
	var o Coordinator
	if o.take(rpc.RenewReply{Granted: true, ValidMS: 800, Index: 1}, time.Second, state.New()); o.LeaseEnds() != 0 {
		t.Error("it holds a lease with an older state")
	}
	if o.take(rpc.RenewReply{Granted: true, ValidMS: 800}, time.Second, state.New()); o.LeaseEnds() != time.Second+lease.Length {
		t.Errorf("its lease ends at %v", o.LeaseEnds())
	}
}
