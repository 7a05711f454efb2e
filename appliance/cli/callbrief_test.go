package cli

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestATerminalShowsNumbersAndWhoTalks(t *testing.T) {
	src := cluster()
	src.CallList = []api.Call{
		{CallID: "c1", From: "sip:+491710000001@x", To: "sip:60@x", Callee: "sip:22@x", State: "confirmed", Started: at(0)},
		{CallID: "c2", From: "sip:35@192.0.2.1", To: "sip:70@x", Callee: "sip:conf=70@x", State: "confirmed", Started: at(1)},
		{CallID: "c3", From: "sip:21@x", To: "sip:23@x", AnsweredBy: "mailbox", State: "confirmed", Started: at(2)},
		{CallID: "c4", From: "sip:24@x", To: "tel:+4930222", State: "ringing", Started: at(3)},
	}
	first := api.CallRecord{
		CallID: "c0", From: "tel:+491710000001", To: "sip:60@x", Callee: "sip:21@x", Dialled: "+49305550160", TrunkIn: "acme",
		Start: at(0), Answer: at(2), Duration: 75, Status: 200, Outcome: "answered",
	}
	second := api.CallRecord{From: first.From, To: "sip:22@x", LegReason: "transfer", Start: at(9), Status: 486, Outcome: "refused"}
	src.Recorded = func(api.CallRecordQuery) api.CallRecordPage {
		return api.CallRecordPage{Calls: []api.EndedCall{{CallRecord: first, TakenBy: "21", Legs: []api.CallRecord{first, second}}}}
	}
	socket := node(t, src)
	for list, want := range map[string]string{
		"call": `FROM           TO        ANSWERED BY  STATE      STARTED
+491710000001  60        22           confirmed  11-30 12:00:00
35             70        70           confirmed  11-30 12:00:01
21             23        mailbox      confirmed  11-30 12:00:02
24             +4930222  -            ringing    11-30 12:00:03`,
		"cdr": `START           FROM           TO            TIME  OUTCOME
11-30 12:00:00  +491710000001  +49305550160  1:15  answered by 21
  leg           +491710000001  21            1:15  answered
  transfer      +491710000001  22            -     refused 486`,
	} {
		if got := strings.Join(shown(t, list, "list", "--socket", socket), "\n"); got != want {
			t.Errorf("%s list:\n%s\nwant\n%s", list, got, want)
		}
		piped := run(t, Hooks{}, "", list, "list", "--socket", socket).out
		if got := strings.Join(shown(t, list, "list", "--wide", "--socket", socket), "\n") + "\n"; got != piped || !strings.Contains(got, "CALL-ID") {
			t.Errorf("%s list --wide:\n%swant\n%s", list, got, piped)
		}
	}
}
