package cli

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/packaging/virtualtime"
)

func TestCallRecords(t *testing.T) {
	src := cluster()
	src.Records = []api.CallRecord{
		{CallID: "c2", From: "sip:alice@example.test", To: "tel:+4930222", Start: at(5), Answer: at(6), End: at(9), Duration: 3.25, Status: 200, Outcome: "answered", EndedBy: "callee", Workers: []string{"s1", "s2"}},
		{CallID: "c1", From: "sip:bob@example.test", To: "sip:alice@example.test", Start: at(0), End: at(2), Status: 486, Outcome: "refused", Workers: []string{"s2"}},
	}
	socket := node(t, src)
	run(t, Hooks{}, "", "cdr", "list", "--socket", socket).is(t, `START                    FROM                    TO                      SECONDS  STATUS  OUTCOME   ENDED BY  WORKERS  CALL-ID
2026-11-30 12:00:05 UTC  sip:alice@example.test  tel:+4930222            3.2      200     answered  callee    s1 > s2  c2
2026-11-30 12:00:00 UTC  sip:bob@example.test    sip:alice@example.test  0.0      486     refused   -         s2       c1
`, "", OK)
	if r := run(t, Hooks{}, "", "cdr", "list", "--user", "sip:bob@example.test", "--json", "--socket", socket); r.code != OK || strings.Contains(r.out, "c2") || !strings.Contains(r.out, `"status": 486`) {
		t.Errorf("%+v", r)
	}
	for _, args := range [][]string{{"--limit", "0"}, {"--since", "-1h"}} {
		if r := run(t, Hooks{}, "", append([]string{"cdr", "list", "--socket", socket}, args...)...); r.code != Usage {
			t.Errorf("%v: %+v", args, r)
		}
	}
	src.SilentWorkers = 1
	for list, missing := range map[string]string{"cdr": "records may be missing", "call": "calls may be missing"} {
		for _, args := range [][]string{nil, {"--json"}} {
			r := run(t, Hooks{}, "", append([]string{list, "list", "--socket", socket}, args...)...)
			if r.err != "bellwether: nodes that did not answer, whose "+missing+": 1\n" || strings.Contains(r.out, `"silent": 1`) != (args != nil) {
				t.Errorf("%s list %v: %+v", list, args, r)
			}
		}
	}
}

func TestSinceIsATimeToLookBackOrADate(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"hours count back", "24h", "1999-12-31 00:00:00"},
		{"days count back", "7d", "1999-12-25 00:00:00"},
		{"zero is no bound", "0", "0001-01-01 00:00:00"},
		{"a date begins at midnight", "2026-11-30", "2026-11-30 00:00:00"},
		{"a time may have a zone", "2026-11-30T12:00:00+01:00", "2026-11-30 11:00:00"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) { // it is 2000-01-01
				var since sinceFlag
				if err := since.Set(tt.text); err != nil || since.at.UTC().Format(time.DateTime) != tt.want {
					t.Errorf("got %v, %v; want %s", since.at, err, tt.want)
				}
			})
		})
	}
}
