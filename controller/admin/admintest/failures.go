package admintest

import (
	"context"
	"strings"

	"bellwether/controller/api"
)

// Failures returns those of Failed or Refused whose caller matches, in one page.
func (s *Source) Failures(_ context.Context, q api.FailureQuery) (api.FailurePage, error) {
	all, out := s.Failed, api.FailurePage{Silent: s.SilentWorkers}
	if q.Refused {
		all = s.Refused
	}
	for _, f := range all {
		if strings.Contains(f.From, q.Match) && len(out.Failures) < q.Limit {
			out.Failures = append(out.Failures, f)
		}
	}
	return out, s.Err
}
