package cli

import (
	"strings"
	"testing"
)

func TestSMSCommands(t *testing.T) {
	socket := node(t, cluster())
	for _, tt := range []struct {
		line, input string
		ok          bool
		want        string
	}{
		{"list", "", true, "No short messages.\n"},
		{"send alice hello --from %1B", "", true, "stored message 1 for alice\n"},
		{"send bob -", strings.Repeat("x", 200), true, "for bob in 2 parts\n"},
		{"send carol hello --json", "", true, `"state": "waiting"`},
		{"list --user alice", "", true, `\x1b`},
		{"list --limit 1", "", true, "continue with --after"},
		{"list --waiting --json", "", true, `"waiting": 3`},
		{"send alice", "", false, "TEXT"},
		{"send alice -", "\xff", false, "not UTF-8"},
		{"send alice -", strings.Repeat("x", 1<<17), false, "more than 80000 bytes"},
		{"send alice hello --valid 0", "", false, "--valid"},
		{"send alice hello --valid 2d", "", true, "stored"},
		{"send alice hello --valid 300h", "", false, "from 1m to 7d"},
		{"list --limit 0", "", false, "--limit"},
		{"cancel 2", "", true, "cancelled message 2\n"},
		{"cancel two", "", false, "write a number"},
	} {
		r := run(t, Hooks{}, tt.input, append(strings.Fields("sms "+tt.line), "--socket", socket)...)
		if (r.code == OK) != tt.ok || !strings.Contains(r.out+r.err, tt.want) {
			t.Errorf("%s: got %+v, want %q", tt.line, r, tt.want)
		}
	}
}
