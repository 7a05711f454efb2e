package callreport

import (
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

// RecordQuery returns what the files of call records are asked for.
func RecordQuery(q api.CallRecordQuery) (cdr.Query, error) {
	ask := cdr.Query{Since: q.Since, Until: q.Until, User: q.User, CallID: q.CallID, Limit: q.Limit, Trunk: q.Trunk, Unanswered: q.Missed}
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
