package trace

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestAPagesMessageIsFoundByEachCallIDOfItsCall(t *testing.T) {
	l := New(1)
	l.Add(&Message{Raw: PageMessage([]byte("<Media><sdp>v=0&#13;\na=ice-pwd:hunter2&#13;\n</sdp></Media>"), "c0ffee")})
	for callID, want := range map[string]int{"c0ffee": 1, "c0ffee-2": 1, "c0ff": 0, "other": 0, "": 0} {
		found, _ := l.Find(Query{CallID: callID, Limit: 10, Bytes: 1000})
		if len(found) != want || want > 0 && strings.Contains(string(found[0].Raw), "hunter2") {
			t.Errorf("%q: found %v, want %d messages without the password", callID, found, want)
		}
	}
}

func TestACallIsFoundWithItsTransfers(t *testing.T) {
	l := New(1)
	ids := []string{"first", sipmsg.TransferCallID("first", "0123456789"), sipmsg.TransferCallID("first", "abcdefghij")}
	for _, id := range append(ids, "at-first") {
		l.Add(&Message{Raw: requestOfAlice("INVITE", id)})
	}
	for _, id := range ids {
		if found, _ := l.Find(Query{CallID: id, Limit: 10, Bytes: 10000}); len(found) != len(ids) {
			t.Errorf("%s: found %d messages, want %d", id, len(found), len(ids))
		}
	}
}
