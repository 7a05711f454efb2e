package state

import (
	"bytes"
	"slices"
	"testing"
)

func changeSMS(s *State, c SMSChange) (*State, Result) {
	next, results := s.Apply(s.Index()+1, []Command{{SMS: &c}})
	return next, results[0]
}

func TestARepeatedSMSIsKnownAfterASnapshot(t *testing.T) {
	s := New()
	for _, tt := range []struct{ at, want int }{{0, 1}, {299, 1}, {300, 3}, {301, 3}} {
		var r Result
		s, r = changeSMS(s, SMSChange{Submit: slices.Repeat([]SMS{{Queue: "bob", Key: "k", At: int64(tt.at), TPDU: Secret("private")}}, 2)})
		s, _ = changeSMS(s, SMSChange{End: []SMSEnd{{ID: 3, Outcome: SMSDelivered}}})
		var b bytes.Buffer
		err := EncodeSnapshot(&b, s)
		if texts := bytes.Count(b.Bytes(), []byte("private")); err != nil || r.N != tt.want || texts != s.SMSCount() {
			t.Fatalf("at %d: got message %d and %d texts, %v; want %d and %d", tt.at, r.N, texts, err, tt.want, s.SMSCount())
		}
		if s, err = DecodeSnapshot(&b); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnSMSHasOneReport(t *testing.T) {
	s, _ := changeSMS(New(), SMSChange{Submit: []SMS{{Queue: "bob", Sender: "alice"}}})
	s, _ = changeSMS(s, SMSChange{End: []SMSEnd{{ID: 1, Outcome: SMSDelivered, Report: []byte{1}}, {ID: 1, Outcome: SMSExpired, Report: []byte{2}}}})
	if got := slices.Collect(s.QueuedSMS("alice")); len(got) != 1 || s.SMS(1).Outcome != SMSDelivered {
		t.Errorf("got %d reports on %+v", len(got), s.SMS(1))
	}
}
