package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
)

// Failures asks every worker process for its error responses to phones, and then for
// the inner hops of those that came from another worker.
func (s *Backend) Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error) {
	out, answered, err := callreport.Failures(q, func(q failure.Query) ([]failure.Page, int) { return s.failurePages(ctx, q) })
	if err != nil {
		return out, err
	}
	if out.Silent += s.unlinked(func(state.Worker) bool { return true }); out.Silent > 0 && !answered {
		return api.FailurePage{}, silent(out.Silent)
	}
	return out, nil
}

func (s *Backend) failurePages(ctx context.Context, q failure.Query) (pages []failure.Page, missing int) {
	missing = s.cfg.Hub.AskAll(ctx, rpc.Failures, rpc.Encode(q), func(b []byte) error {
		var page failure.Page
		if err := rpc.Decode(b, &page); err != nil {
			return err
		}
		pages = append(pages, page)
		return nil
	})
	return pages, missing
}
