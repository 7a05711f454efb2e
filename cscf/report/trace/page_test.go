package trace

import (
	"strings"
	"testing"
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
