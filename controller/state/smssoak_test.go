//go:build soak

package state

import (
	"fmt"
	"testing"
)

func TestTheSMSCentreIsBounded(t *testing.T) {
	s, r := New(), Result{}
	for i := 0; r.Err == nil; i++ {
		s, r = changeSMS(s, SMSChange{Submit: []SMS{{Queue: fmt.Sprint(i), Key: fmt.Sprint(i)}}})
	}
	if s.SMSCount() != MaxSMS || r.Err.Text != SMSCentreFull {
		t.Fatalf("%d wait: %v", s.SMSCount(), r.Err)
	}
	for m := range s.WaitingSMS(0) {
		s, _ = changeSMS(s, SMSChange{End: []SMSEnd{{ID: m.ID, Outcome: SMSExpired}}})
	}
	if got := s.sms; got.ended.n != maxEndedSMS || got.submitted.n != maxEndedSMS || got.queues.n+got.to.n+got.from.n != 0 {
		t.Fatalf("left over: %+v", got)
	}
}
