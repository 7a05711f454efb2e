package agents

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"bellwether/controller/state"
)

func TestTheAvailabilityIsWhatTheNextCallerGets(t *testing.T) {
	rng, seen := rand.New(rand.NewPCG(1, 2)), map[Availability]bool{}
	presence := func() Presence { return []Presence{Open, Busy, Closed, Unknown}[rng.IntN(4)] }
	for range 200 {
		o := newOffice(t, state.Strategies()[rng.IntN(4)], a, b)
		o.group.Direct, o.group.Presence, o.group.MaxQueue, o.group.CallsPerAgent = true, rng.IntN(3) > 0, rng.IntN(3), 1+rng.IntN(2)
		o.presence = map[string]Presence{a: presence(), b: presence()}
		for i := range 8 {
			caller, proxy := Caller{ID: fmt.Sprint(i), Group: "sales", Agent: []string{"", a, b}[rng.IntN(3)], Since: o.now}, 1+rng.Uint32N(2)
			expected := o.Availability(o.now, "sales", o.cluster())[caller.Agent]
			o.reports[proxy].Callers = append(o.reports[proxy].Callers, caller)
			got := o.report(proxy)[caller.ID]
			happened := map[Availability]bool{Rings: got.Agents != nil, Queues: got.Position > 0, QueueFull: got.Refusal == 486, NoAgent: got.Refusal == 480}
			if seen[expected] = true; !happened[expected] {
				t.Fatalf("%+v with %v: %+v was told %q, and gets %+v", o.group, o.presence, caller, expected, got)
			}
		}
	}
	if len(seen) != 4 {
		t.Errorf("only %v occurred", seen)
	}
}

func TestAnAgentWhoToldAWaitingCaller486IsBusy(t *testing.T) {
	o := newOffice(t, state.Linear, a)
	o.reports[1].Callers = []Caller{{ID: "first", Group: "sales", Tried: []string{a}, Busy: []string{a}}}
	o.report(1)
	if got := o.Availability(o.now, "sales", o.cluster())[""]; got != Queues {
		t.Errorf("got %q", got)
	}
}
