package cli

import (
	"strings"
	"testing"
)

func TestHSSCommands(t *testing.T) {
	socket := node(t, cluster())
	for _, c := range []struct {
		command, want string
		code          int
	}{
		{"peers", "hss1.ims.test hss up n1 192.0.2.8:3868 1200 3", OK},
		{"peers", "hss2.ims.test: connection refused", OK},
		{"peers --json", `"unanswered"`, OK},
		{"probe alice", "UAR 2002 SUBSEQUENT_REGISTRATION sip:cscf.ims.test", OK},
		{"replace 001010000000001 001010000000002", "001010000000002 replaces 001010000000001", OK},
		{"probe bob", "for sip:bob@ims.test with 5001 ERROR_USER_UNKNOWN", Failed},
	} {
		r := run(t, Hooks{}, "", append(strings.Fields("hss "+c.command), "--socket", socket)...)
		if got := strings.Join(strings.Fields(r.out+r.err), " "); r.code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %d %q, want %d %q", c.command, r.code, got, c.code, c.want)
		}
	}
}
