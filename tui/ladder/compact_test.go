package ladder

import (
	"slices"
	"strings"
	"testing"

	"bellwether/tui/draw"
	"bellwether/tui/ladder/laddertest"
)

func TestACompactLadderCountsRetransmissionsAndKeepsItsEnd(t *testing.T) {
	trace := laddertest.Refused()
	first := trace.Messages[0]
	trace.Messages = slices.Insert(trace.Messages, len(trace.Messages)-3, first, first)
	l := New(trace).Whole()
	for h, want := range map[int][]string{9: {"INVITE x3", "404 Not"}, 3: {"2 earlier", "404 Not"}} {
		got := draw.Plain(strings.Join(l.Compact(46, h), "\n"))
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%d lines lack %q:\n%s", h, text, got)
			}
		}
	}
}
