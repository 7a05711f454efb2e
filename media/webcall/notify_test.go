package webcall

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/call"
)

func TestEachAnswerGetsItsEndAndEachLostVisitorIsMissed(t *testing.T) {
	answered := cdr.Record{Outcome: cdr.Answered, EndedBy: cdr.Caller}
	for _, tt := range []struct {
		call string
		end  cdr.Record
		want string
	}{
		{`{}`, answered, "[ended]"},
		{`{}`, cdr.Record{Outcome: cdr.Refused, Status: 486}, "[missed busy]"},
		{`{"ByVoicemail": true}`, answered, "[missed voicemail]"},
		{`{"TextOnly": true, "Unanswered": [{"Type": "Text", "Body": "hello"}]}`, answered, "[missed abandoned hello][ended]"},
	} {
		c, got := new(call.Call), ""
		if err := json.Unmarshal([]byte(tt.call), c); err != nil {
			t.Fatal(err)
		}
		for _, e := range endEvents(c, tt.end) {
			got += fmt.Sprint(strings.Fields(fmt.Sprintln(e.Type, e.Data.Cause, e.Data.Text)))
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.call, got, tt.want)
		}
	}
}
