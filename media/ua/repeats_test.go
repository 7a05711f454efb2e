package ua

import (
	"slices"
	"testing"
	"time"
)

func TestOneRepeatOfARefusalIsInProgressAtATime(t *testing.T) {
	const busy = "SIP/2.0 486 Busy\r\nVia: SIP/2.0/UDP a;branch=z9hG4bK1\r\nFrom: <sip:a>;tag=1\r\nTo: <sip:b>;tag=2\r\nCall-ID: c\r\nCSeq: 1 INVITE\r\n\r\n"
	all, start := refusals{}, time.Now()
	var passed []int
	for _, second := range []int{0, 1, 2, 4, 8, 12, 16, 30} {
		if ok := all.pass([]byte(busy), start.Add(time.Duration(second)*time.Second)); ok {
			passed = append(passed, second)
		}
	}
	if want := []int{0, 1, 8, 16}; !slices.Equal(passed, want) {
		t.Errorf("those of the seconds %v pass, want %v", passed, want)
	}
}
