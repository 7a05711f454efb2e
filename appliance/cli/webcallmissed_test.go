package cli

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestMissedCalls(t *testing.T) {
	const odd = "=1+1\x1b[2J\u202e\u009b\r\nState        done"
	src := cluster()
	src.Web = api.WebCallStatus{MissedOpen: new(2), Proxies: []api.WebProxy{{Worker: "w1", NoMessages: "cdr.keep_days is 0"}}}
	src.Unanswered = []api.MissedCall{
		{ID: "aaaaaaaa11", Time: at(5), Group: "sales", Name: "Ann", Number: "+4930123", Text: "Call me\ntoday", Cause: "busy", Waited: 3},
		{ID: "bbbbbbbb22", Time: at(0), Group: "support", Name: odd, Number: odd, Text: odd, Subject: odd, Page: odd, Fields: []api.FormAnswer{{Name: odd, Value: odd}}},
	}
	socket := node(t, src)
	for _, tt := range []struct{ line, want string }{
		{"missed --group sales", "aaaaaaaa  2026-11-30 12:00:05 UTC  sales  Ann   +4930123  busy   -        Call me today\n"},
		{"missed list", `=1+1\x1b[2J\u202e`},
		{"missed list --limit 1", "There are more"},
		{"missed list --json", `"open": 2`},
		{"missed list --csv", ",Ann,'+4930123,\"Call me\ntoday\","},
		{"missed show aaaaaaaa", "Message      Call me\n             today\n"},
		{"missed show bbbbbbbb", "\n             State        done\n"},
		{"missed done aaaaaaaa bbbbbbbb", "bbbbbbbb is done, by ops@n1 at 2026"},
		{"missed", "No missed call is open.\n"},
		{"missed --all", "ops@n1\n"},
		{"missed done --undo aaaaaaaa", "aaaaaaaa is open again"},
		{"status", "messages: 2; see 'bellwether webcall missed'.\nProxy w1 takes no messages: cdr.keep_days is 0.\n"},
	} {
		r := run(t, Hooks{}, "", append(strings.Fields("webcall "+tt.line), "--socket", socket)...)
		formula := strings.Contains(r.out, ",=") || strings.Contains(r.out, `,"=`)
		if r.code != OK || !strings.Contains(r.out, tt.want) || strings.ContainsAny(r.out, "\x1b\u202e\u009b\r") || formula {
			t.Errorf("%s: got %+v, want %q", tt.line, r, tt.want)
		}
	}
	for _, line := range []string{"--csv --json", "--limit 0", "--group slaes", "done", "show cccccccc", "nonsense"} {
		if r := run(t, Hooks{}, "", append(strings.Fields("webcall missed "+line), "--socket", socket)...); r.code == OK {
			t.Errorf("%s: got %+v", line, r)
		}
	}
}
