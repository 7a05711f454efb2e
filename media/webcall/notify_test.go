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
		{`{"Answerer": "person", "Served": "2027-01-04T10:00:00Z"}`, answered, "[ended]"},
		{`{}`, cdr.Record{Outcome: cdr.Refused, Status: 486}, "[missed busy]"},
		{`{"Answerer": "mailbox"}`, answered, "[missed voicemail]"},
		{`{"Answerer": "queue", "Unanswered": [{"Type": "Text", "Body": "hello"}]}`, answered, "[missed abandoned hello]"},
		{`{"Answerer": "queue", "Served": "2027-01-04T10:00:00Z"}`, answered, "[missed abandoned][ended]"},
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
