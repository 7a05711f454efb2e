package callreport

import (
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

// RecordQuery returns what the files of call records are asked for.
func RecordQuery(q api.CallRecordQuery) (cdr.Query, error) {
	ask := cdr.Query{Since: q.Since, Until: q.Until, User: q.User, CallID: q.CallID, Limit: q.Limit}
	if q.After != "" {
		at, id, ok := strings.Cut(q.After, " ")
		end, err := time.Parse(time.RFC3339Nano, at)
		if !ok || err != nil {
			return ask, noNext(q.After)
		}
		ask.After = cdr.Cursor{End: end, ID: id}
	}
	return ask, nil
}

func noNext(after string) error {
	return api.Errorf(api.Invalid, "after is %q", after).Advise("give the next of the previous page")
}

// RecordPage returns merged records as a page. more says that others follow.
func RecordPage(records []cdr.Record, more bool, silent int) api.CallRecordPage {
	out := api.CallRecordPage{Silent: silent}
	for _, r := range records {
		out.Records = append(out.Records, api.CallRecord(r))
	}
	if n := len(records); n > 0 && more {
		last := records[n-1].Cursor()
		out.Next = last.End.Format(time.RFC3339Nano) + " " + last.ID
	}
	return out
}
