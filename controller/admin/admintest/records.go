package admintest

import (
	"context"

	"bellwether/controller/api"
)

// CallRecords returns those of Records that are of a user, in one page.
func (s *Source) CallRecords(_ context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	if s.Recorded != nil {
		return asQueried(q, s.Recorded(q)), s.Err
	}
	out := api.CallRecordPage{Silent: s.SilentWorkers}
	for _, r := range s.Records {
		if (q.User == "" || r.From == q.User) && len(out.Records) < q.Limit {
			out.Records = append(out.Records, r)
		}
	}
	return asQueried(q, out), s.Err
}

// asQueried makes a call of each record, if the query is by call.
func asQueried(q api.CallRecordQuery, page api.CallRecordPage) api.CallRecordPage {
	if q.ByCall {
		for _, r := range page.Records {
			page.Calls = append(page.Calls, api.EndedCall{CallRecord: r, Legs: []api.CallRecord{r}})
		}
		page.Records = nil
	}
	return page
}
