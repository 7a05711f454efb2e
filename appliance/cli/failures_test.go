package cli

import (
	"strings"
	"testing"
)

func TestAnEmptyListOfFailuresPointsToTheRefusals(t *testing.T) {
	r := run(t, Hooks{}, "", "call", "failures", "--socket", node(t, cluster()))
	r.is(t, "No failed requests (408 or 5xx). For 403, 404, 480 and others, add --refused.\n", "", 0)
}

func TestANarrowTableShortensIdentitiesBeforeItCutsTheCause(t *testing.T) {
	for width, want := range map[int]string{
		0:  "sip:alice@example.org  callee not registered\ntel:+4930              -\n",
		32: "alice@…    callee not registered\ntel:+4930  -\nAdd --wide to see all.\n",
	} {
		var out strings.Builder
		table := newTable(&out, "FROM", "CAUSE")
		table.width = width
		table.add(uriCell("sip:alice@example.org"), "callee not registered")
		table.add(uriCell("tel:+4930"), "")
		if err := table.end(); err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("%d columns: got %q, %v; want %q", width, &out, err, want)
		}
	}
}
