package bench

import (
	"strings"
	"testing"
	"time"
)

// TestResult is a run of 100 s with an operation a second, of which the last five,
// planned for 95 to 99 s, are refused, and a process was replaced.
func TestResult(t *testing.T) {
	from := time.Unix(0, 0)
	y := newTally(from, from.Add(100*time.Second))
	at := func(s float64) time.Time { return from.Add(time.Duration(s * float64(time.Second))) }
	for i := -10; i < 110; i++ { // before it counts, and after
		planned, cause := at(float64(i)), ""
		if i >= 95 {
			cause = "INVITE: 503 Service Unavailable"
		}
		y.begin(planned, planned.Add(50*time.Microsecond))
		y.end(planned, planned.Add(700*time.Millisecond+time.Duration(max(i, 0))*time.Millisecond), 600*time.Millisecond, cause)
	}
	y.sent(0, at(1)) // for the first time
	y.sent(1, at(1))
	y.sent(1, at(101))
	o := Options{Kind: Call, Rate: 1, For: 100 * time.Second, Isolation: "process", Nodes: 1}
	before := usage{at: at(0), generator: time.Second, processes: map[int]process{1: {"node", time.Second}, 2: {"front", time.Second}, 3: {"worker", 9 * time.Second}}}
	after := usage{at: at(100), generator: 3 * time.Second, memory: 5e6, processes: map[int]process{1: {"node", time.Second}, 2: {"front", 1950 * time.Millisecond}, 4: {"worker", 1900 * time.Millisecond}}}
	r := o.result(1000, y, before, after)
	var b strings.Builder
	if err := r.Print(&b, false); err != nil {
		t.Fatal(err)
	}
	want := `measured   call for 100 s, isolation: process, 1 node, 1000 users
offered    1.0/s (100)
done       0.9/s (95 of these)
failed     5
           5  INVITE: 503 Service Unavailable
repeated   1 datagram
latency    p50 147.1 ms, p90 185.1 ms, p99 193.0 ms, p99.9 194.0 ms, max 194.0 ms
CPU        30.00 ms for each that is done (front 10.00, node 0.00, worker 20.00)
           processes that exited during the run, and are left out: 1
memory     5 MB
generator  2 % of a core; p99 of its operations began 0.05 ms late
`
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", &b, want)
	}
	y.late.Reset()
	for range 98 {
		record(y.late, 0)
	}
	record(y.late, 2*time.Millisecond)
	record(y.late, 2*time.Millisecond)
	if r := o.result(1000, y, before, after); !r.Generator.Void {
		t.Errorf("two of a hundred operations began 2 ms late, and the figures count: %+v", r.Generator)
	}
}
