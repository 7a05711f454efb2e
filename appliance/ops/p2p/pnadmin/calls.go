package pnadmin

import (
	"cmp"
	"context"

	"bellwether/controller/api"
)

// Calls is that of admin.Source.
func (s *Source) Calls(ctx context.Context, q api.CallQuery) (api.CallList, error) {
	q.Worker = s.pn.Directory.Resolve(q.Worker)
	return s.pn.Calls.List(ctx, q)
}

// CallRecords is that of admin.Source.
func (s *Source) CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	return s.pn.Calls.Page(ctx, q)
}

// Failures is that of admin.Source.
func (s *Source) Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error) {
	return s.pn.Reports.Failures(ctx, q)
}

// HangUp is that of admin.Source.
func (s *Source) HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error) {
	result, err := s.pn.Calls.HangUp(ctx, h)
	if err == nil {
		s.Record(ctx, "call hangup", cmp.Or(h.CallID, h.User, h.Trunk), result.String())
	}
	return result, err
}

// Trace is that of admin.Source.
func (s *Source) Trace(ctx context.Context, q api.TraceQuery) (api.Trace, error) {
	return s.pn.Reports.Trace(ctx, q)
}
