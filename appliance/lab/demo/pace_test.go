package demo

import (
	"testing"
	"time"
)

func TestTheLoadBacksOffOnlyWhileCallsStaySlow(t *testing.T) {
	var p pace
	for _, step := range []struct {
		name       string
		calls      int
		took, want time.Duration
	}{
		{"a quick machine has the full rate", 100, 10 * time.Millisecond, time.Second},
		{"an outage delays all calls once", callsAtOnce, time.Second, time.Second},
		{"lasting overload leaves a fifth", 1000, time.Second, 5 * time.Second},
		{"the rate recovers", 20, 10 * time.Millisecond, time.Second},
	} {
		for range step.calls {
			p = p.after(step.took)
		}
		if got := p.stretch(time.Second); got != step.want {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}
