package cli

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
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
			synctest.Test(t, func(t *testing.T) { // it is 2000-01-01
				var since sinceFlag
				if err := since.Set(tt.text); err != nil || since.at.UTC().Format(time.DateTime) != tt.want {
					t.Errorf("got %v, %v; want %s", since.at, err, tt.want)
				}
			})
		})
	}
}

func TestACallIsOneLineWithItsLegsBelow(t *testing.T) {
	leg := api.CallRecord{CallID: "c", From: "tel:+4940", To: "sip:21@x", Start: at(0), Status: 487, Outcome: "cancelled", TrunkIn: "acme", Dialled: "+4930", TrunkInFrom: "=1+1"}
	second := leg
	second.To, second.Start, second.Status, second.Outcome, second.AnsweredBy = "sip:22@x", at(9), 200, "answered", "mailbox"
	call := api.EndedCall{CallRecord: second, Missed: true, Legs: []api.CallRecord{leg, second}}
	call.Start = leg.Start
	src := cluster()
	src.Recorded = func(q api.CallRecordQuery) api.CallRecordPage {
		switch {
		case !q.Missed || q.Trunk != "acme": // it does not confirm the filters
			return api.CallRecordPage{}
		case q.After == "":
			return api.CallRecordPage{Filtered: true, Next: "2"}
		}
		return api.CallRecordPage{Filtered: true, Calls: []api.EndedCall{call}}
	}
	socket := node(t, src)
	for flags, want := range map[string]string{
		"": `
2026-11-30 12:00:00 UTC  tel:+4940  +4930     0.0      200     missed, mailbox  -         -        c        acme
  leg +0s                tel:+4940  sip:21@x  0.0      487     cancelled        -         -        -        acme
  leg +9s                tel:+4940  sip:22@x  0.0      200     mailbox          -         -        -        acme
`,
		"--by-call --csv":  ",'=1+1,,,,mailbox,false,false,true,false,2,,,,,,false\n",
		"--by-call --json": `"missed": true`,
		"--trunk other":    "the node cannot filter",
	} {
		r := run(t, Hooks{}, "", append([]string{"cdr", "list", "--missed", "--trunk", "acme", "--socket", socket}, strings.Fields(flags)...)...)
		if !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s: got\n%s%swant %s", flags, r.out, r.err, want)
		}
	}
}

func TestTheCSVOfCallRecordsHasEachFieldOfTheJSON(t *testing.T) {
	r := run(t, Hooks{}, "", "cdr", "list", "--csv", "--socket", node(t, cluster()))
	line, _, _ := strings.Cut(r.out, "\n")
	for field := range reflect.TypeFor[api.CallRecord]().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); !slices.Contains(strings.Split(line, ","), name) {
			t.Errorf("%s is not in %s", name, line)
		}
	}
}
