//go:build integration || soak

package acceptance

import (
	"testing"
	"time"

	"bellwether/appliance/lab/bench"
	"bellwether/appliance/lab/bench/relay"
	"bellwether/appliance/test/e2e"
)

// TestBench loads real clusters for a second: everything that is offered is done
// and counted once.
//
//test:soak
func TestBench(t *testing.T) {
	const rate = 10
	for _, o := range []bench.Options{
		{Kind: bench.Register, Nodes: 1, Isolation: "process"},
		{Kind: bench.Call, Nodes: 3, Isolation: "process", Users: 10},
		{Kind: bench.Message, Nodes: 1, Isolation: "none", Users: 10},
	} {
		t.Run(string(o.Kind), func(t *testing.T) {
			e2e.Progress("%s", t.Name())
			o.Binary, o.Rate, o.For, o.Host, o.Err = e2e.Binary(t), rate, time.Second, freshNet(), t.Output()
			r, err := bench.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			users := 10
			if o.Kind == bench.Register {
				users = 2 * rate // warm-up included, each once
			}
			if r.Offered != rate || r.Done != rate || len(r.Failed) > 0 || r.Users != users {
				t.Errorf("%d offered, %d done, %v failed, %d users; want %d, all done, %d users", r.Offered, r.Done, r.Failed, r.Users, rate, users)
			}
			if r.CPU <= 0 || r.Memory <= 0 || r.Latency.P50 <= 0 || r.Latency.P50 > r.Latency.Max {
				t.Errorf("figures that cannot be: %+v", r)
			}
		})
	}
}

// TestBenchStorm has more phones register than one window takes, and kills the leader meanwhile.
//
//test:soak
func TestBenchStorm(t *testing.T) {
	const phones = 600
	r, err := bench.Storm{Lamps: 1, Kill: true, Options: bench.Options{
		Binary: e2e.Binary(t), Nodes: 3, Users: phones, Rate: 2, For: 3 * time.Minute, Host: freshNet(), Err: t.Output(),
	}}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if r.Registered != phones || r.Subscribed != phones || r.Lost > 0 || r.Failovers == 0 || r.Emergency.Number == 0 || r.Emergency.Failed+r.Calls.Failed+r.Byes.Failed > 0 {
		t.Errorf("%+v", r)
	}
}

// TestBenchFront fails where a message does not come back through either process.
//
//test:soak
func TestBenchFront(t *testing.T) {
	ran := bellwether(t, "", "bench", "front", "--messages", "500", "--json")
	if ran.code != 0 {
		t.Fatalf("%+v", ran)
	}
	if r := read[relay.Result](t, ran.out); r.Messages != 500 || r.Floor.CPU <= 0 || r.Front.CPU <= 0 {
		t.Errorf("figures that cannot be: %+v", r)
	}
}
