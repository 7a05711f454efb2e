package cli

import (
	"strings"
	"testing"

	"bellwether/tui/viewtest"
)

func TestIncidentsAndCauses(t *testing.T) {
	src := cluster()
	src.Happened, src.State.Alarms = viewtest.Incidents(), viewtest.Correlated()
	socket := node(t, src)
	for _, tt := range [][2]string{
		{"incident list", "n3 went down (ongoing)\n  outage 870 ms; kept: 314 registrations, 12 call legs; lost: nothing\n"},
		{"incident list", "planned: drain of n1 (10m0s)\n  outage unknown; kept: unknown; lost: unknown\n"},
		{"incident list --json", `"registrations_lost"`},
		{"incident list --since -1h", "write how far to look back"},
		{"status", "start it\n  consequences: out_of_sync:s2, taken_over:s3\nPLANNED: node n1 is drained"},
		{"alarm list", "  what to do: start it\n    out_of_sync:s2@n2  standby s3 is out of sync\n"},
	} {
		if r := run(t, Hooks{}, "", append(strings.Fields(tt[0]), "--socket", socket)...); !strings.Contains(r.out+r.err, tt[1]) {
			t.Errorf("%s: got %+v, want %q", tt[0], r, tt[1])
		}
	}
}
