package admintest

import (
	"context"

	"bellwether/controller/api"
)

// CallRecords returns those of Records that are of a user, in one page.
func (s *Source) CallRecords(_ context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	if s.Recorded != nil {
		return s.Recorded(q), s.Err
	}
	out := api.CallRecordPage{Silent: s.SilentWorkers}
	for _, r := range s.Records {
		if (q.User == "" || r.From == q.User) && len(out.Records) < q.Limit {
			out.Records = append(out.Records, r)
		}
	}
	return out, s.Err
}
