package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/export"
)

func TestTrace(t *testing.T) {
	src := cluster()
	src.CallList = append(src.CallList, api.Call{CallID: "c@1"})
	phone, p1, s1 := api.Party{Address: "198.51.100.7:5060"}, api.Party{Worker: "p1"}, api.Party{Worker: "s1"}
	invite, busy := "INVITE sip:bob@example.test SIP/2.0\r\nCSeq: 1 INVITE\r\n\r\n", "SIP/2.0 486 Busy\x1b[2J\r\nCSeq: 1 INVITE\r\n\r\n"
	all := api.Trace{
		Messages: []api.TraceMessage{
			{At: at(0), From: phone, To: p1, Transport: "tls", Raw: invite},
			{At: at(0).Add(time.Millisecond), From: p1, To: s1, Raw: invite},
			{At: at(2), From: s1, To: p1, Raw: busy},
		},
		Events: []api.TraceEvent{{At: at(1), Text: "n2 leads the controllers"}},
	}
	src.Traced = func(q api.TraceQuery) api.Trace {
		if q.CallID != "c@1" && q.User != "alice" {
			return api.Trace{}
		}
		out := all
		out.More = q.Limit < api.TraceDefault
		return out
	}
	socket := node(t, src)
	trace := func(args ...string) result {
		return run(t, Hooks{}, "", append([]string{"call", "trace", "--socket", socket}, args...)...)
	}
	trace("c@1").is(t, `TIME          AFTER  FROM                   TO  MESSAGE
12:00:00.000  0.000  198.51.100.7:5060  ->  p1  INVITE sip:bob@example.test
12:00:00.001  0.001  p1                 ->  s1  INVITE sip:bob@example.test
12:00:01.000  0.999  *                          n2 leads the controllers
12:00:02.000  1.000  s1                 ->  p1  486 Busy\x1b[2J (INVITE)
`, "", OK)
	trace("--user", "alice").is(t, "LAST                     TYPE  FROM  TO  STATE            DURATION  MESSAGES  CALL-ID\n2026-11-30 12:00:02 UTC  call  -     -   486 Busy\\x1b[2J  2s        3         -\n", "", OK)
	if r := trace("--user", "alice", "--limit", "3", "--messages"); r.code != OK || !strings.Contains(r.out, "198.51.100.7:5060 -> p1  tls\n  INVITE sip:bob@example.test SIP/2.0\n  CSeq: 1 INVITE\n\n") ||
		r.err != "bellwether: there are older messages than these 3\n" {
		t.Errorf("whole messages: %+v", r)
	}
	if r := trace("c@1", "--json"); r.code != OK || !strings.Contains(r.out, `"worker": "p1"`) || !strings.Contains(r.out, `"raw": "INVITE sip:bob@example.test SIP/2.0\r\n`) {
		t.Errorf("JSON: %+v", r)
	}
	file := filepath.Join(t.TempDir(), "a.pcap")
	trace("c@1", "--pcap", file).is(t, "3 messages are in "+file+"\n", "", OK)
	var want bytes.Buffer
	if err := export.PCAP(&want, all); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("the capture has %d bytes, %v; want %d", len(got), err, want.Len())
	}
	if r := trace("c@1", "--pcap", "-"); r.code != OK || r.out != want.String() {
		t.Errorf("the capture on standard output has %d bytes, code %d", len(r.out), r.code)
	}
	trace("c@2").is(t, "", "bellwether: no message of the call c@2 is held; if that is a user, use bellwether call trace --user c@2; bellwether call list and cdr list have the Call-IDs of calls; only the newest messages are kept, and none of unregistered phones\n", Failed)
	for _, args := range [][]string{nil, {"c@1", "c@2"}, {"c@1", "--user", "alice"}, {"c@1", "--limit", "0"}, {"c@1", "--limit", "5001"}} {
		if r := trace(args...); r.code != Usage || r.out != "" {
			t.Errorf("%v: %+v", args, r)
		}
	}
	if r := run(t, Hooks{}, "", "__complete", "call", "trace", "--socket", socket, ""); r.out != "c@1\n:4\n" {
		t.Errorf("it completes with %q", r.out)
	}
}
