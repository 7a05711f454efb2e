package ua

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestOneRepeatOfARefusalIsInProgressAtATime(t *testing.T) {
	const response = "SIP/2.0 %d Reason\r\nVia: SIP/2.0/UDP a;branch=z9hG4bK1\r\nFrom: <sip:a>;tag=1\r\nTo: <sip:b>;tag=2\r\nCall-ID: c\r\nCSeq: 1 INVITE\r\n\r\n"
	type arrival struct{ second, status int }
	for _, tt := range []struct {
		name         string
		arrive, pass []arrival
	}{
		{
			"retransmissions",
			[]arrival{{0, 486}, {1, 486}, {2, 486}, {4, 486}, {8, 486}, {12, 486}, {16, 486}, {30, 486}},
			[]arrival{{0, 486}, {1, 486}, {8, 486}, {16, 486}},
		},
		{
			"a duplicate could overtake the responses before it",
			[]arrival{{0, 100}, {0, 180}, {0, 486}, {0, 486}, {1, 486}},
			[]arrival{{0, 100}, {0, 180}, {0, 486}, {1, 486}},
		},
		{
			"a late provisional response would wait behind a repeat",
			[]arrival{{0, 486}, {1, 180}, {1, 486}, {2, 180}},
			[]arrival{{0, 486}, {1, 486}},
		},
		{"an answer is never dropped", []arrival{{0, 486}, {0, 200}}, []arrival{{0, 486}, {0, 200}}},
	} {
		all, start := refusals{}, time.Now()
		var passed []arrival
		for _, a := range tt.arrive {
			if ok := all.pass(fmt.Appendf(nil, response, a.status), start.Add(time.Duration(a.second)*time.Second)); ok {
				passed = append(passed, a)
			}
		}
		if !slices.Equal(passed, tt.pass) {
			t.Errorf("%s: %v pass, want %v", tt.name, passed, tt.pass)
		}
	}
}
