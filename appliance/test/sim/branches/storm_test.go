//go:build !race || soak

package branches

import (
	"fmt"
	"testing"
	"time"
)

// The owners of most users are far away, so a backlog forms at the phones' PN.
//
//test:long
func TestAStormOfRegistrationsAtAPNDelaysNoCall(t *testing.T) {
	simulate(t, 3, 0, 2, func(f *firm) {
		f.must(f.register())
		b := f.branches[0]
		var storm []*desk
		for i := range 200 {
			b.setPassword(fmt.Sprint("storm", i), password)
			storm = append(storm, b.newDesk(fmt.Sprint("storm", i), password))
		}
		f.setRoundTrip(200 * time.Millisecond)
		done := make(chan error)
		go func() { done <- concurrently(storm, func(d *desk) error { return d.Register(f.Context()) }) }()
		time.Sleep(time.Second)
		if s := b.Backlog(); s.Waiting < len(storm)/2 || s.InProgress > s.Window {
			t.Errorf("in the storm: %+v", s)
		}
		if rung, err := b.desks[0].call(b.desks[1].uri()); err != nil || rung > 100*time.Millisecond {
			t.Errorf("a call has rung after %v: %v", rung, err)
		}
		f.must(<-done)
		if s := b.Backlog(); s.Waiting+s.InProgress > 0 || s.Refused > 0 {
			t.Errorf("after the storm: %+v", s)
		}
	})
}
