package crowd

import (
	"testing"
	"time"
)

func TestFiguresAddUp(t *testing.T) {
	if f := Sum(nil); f.Faults != 0 || f.OutageMSMax != 0 || f.Failures == nil {
		t.Errorf("of nothing: %+v", f)
	}
	var all []Verdict
	for i := range 200 {
		all = append(all, Verdict{Name: "fault", Outage: time.Duration(200-i) * time.Millisecond, ConfirmedLost: i % 2, Stall: time.Duration(i) * time.Millisecond, Failures: []string{"x"}})
	}
	f := Sum(all)
	if f.Faults != 200 || f.OutageMSP50 != 100 || f.OutageMSP99 != 198 || f.OutageMSMax != 200 || f.StallMSMax != 199 || f.ConfirmedLost != 100 || len(f.Failures) != maxFailures || f.Failures[0] != "fault: x" {
		t.Errorf("%+v", f)
	}
}

func TestTheOutageIsTheLongestPause(t *testing.T) {
	from := time.Now().Add(-time.Minute)
	at := func(ms int) time.Time { return from.Add(time.Duration(ms) * time.Millisecond) }
	l := &lane{arrived: []time.Time{at(-20), at(10), at(40), at(900), at(930)}}
	for _, tt := range []struct {
		name string
		to   int
		want time.Duration
	}{
		{"between two messages", 950, 860 * time.Millisecond},
		{"that has not ended", 2000, 1070 * time.Millisecond},
	} {
		if got := l.longest(from, at(tt.to)); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
	if n := l.since(at(0), time.Hour); n != 4 {
		t.Errorf("%d messages since then", n)
	}
	if n := l.since(at(0), 0); n != 0 {
		t.Errorf("%d messages of a lane that is dead now", n)
	}
}
