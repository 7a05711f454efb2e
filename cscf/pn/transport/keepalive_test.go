package transport

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestAKeepAliveWithoutAResponseIsRepeatedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for responds, want := range map[bool][]int{true: {26, 52}, false: {26, 28, 52, 54}} {
			s, flow := &Sockets{flows: map[sipmsg.Flow]*registered{}}, sipmsg.Flow{Transport: sipmsg.UDP}
			s.NoteRegistration(flow, true, KeepAliveInterval, time.Now().Add(time.Minute))
			var sent []int
			for second := range 100 {
				now := time.Now().Add(time.Duration(second) * time.Second)
				for _, f := range s.dueKeepAlives(now) {
					if sent = append(sent, second); responds {
						s.sourceOf(f, now)
					}
				}
			}
			if !slices.Equal(sent, want) {
				t.Errorf("the phone responds: %v; OPTIONS after %v s, want %v", responds, sent, want)
			}
		}
	})
}
