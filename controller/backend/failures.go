package backend

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/failure"
)

// Failures asks every worker process for its error responses to phones, and then for
// the inner hops of those that came from another worker.
func (s *Backend) Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error) {
	query := failure.Query{Refused: q.Refused, Match: strings.ToValidUTF8(q.Match, "?"), Limit: q.Limit}
	if q.After != "" {
		if _, err := fmt.Sscanf(q.After, "%d-%d", &query.After.At, &query.After.Seq); err != nil {
			return api.FailurePage{}, api.Errorf(api.Invalid, "after is %q", q.After).Advise("give the next of the previous page")
		}
	}
	pages, missing := s.failurePages(ctx, query)
	missing += s.unlinked(func(state.Worker) bool { return true })
	if missing > 0 && len(pages) == 0 {
		return api.FailurePage{}, silent(missing)
	}
	page, out := failure.Merge(q.Limit, pages...), api.FailurePage{Silent: missing}
	inner := s.innerHops(ctx, q.Refused, page.Records)
	for _, r := range page.Records {
		out.Failures = append(out.Failures, explain(failure.Path(r, inner[r.CallID])))
	}
	if n := len(out.Failures); n > 0 && page.More {
		out.Next = out.Failures[n-1].ID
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

// innerHops returns, by Call-ID, what the workers behind the P-CSCFs recorded.
func (s *Backend) innerHops(ctx context.Context, refused bool, edge []failure.Record) map[string][]failure.Record {
	q := failure.Query{Refused: refused, Limit: failure.Capacity}
	for _, r := range edge {
		if r.Next.Group != 0 {
			q.CallIDs = append(q.CallIDs, r.CallID)
		}
	}
	if len(q.CallIDs) == 0 {
		return nil
	}
	pages, _ := s.failurePages(ctx, q) // a missing hop shortens a path
	out := map[string][]failure.Record{}
	for _, p := range pages {
		for _, r := range p.Records {
			out[r.CallID] = append(out[r.CallID], r)
		}
	}
	return out
}

func explain(path []failure.Record) api.Failure {
	r, origin := path[0], path[len(path)-1]
	out := api.Failure{
		ID: fmt.Sprintf("%d-%d", r.Cursor.At, r.Cursor.Seq), At: time.Unix(0, r.Cursor.At).UTC().Truncate(time.Microsecond),
		CallID: r.CallID, Method: r.Method, From: r.From, To: r.To, Source: r.Previous.Name,
		Status: r.Status, Reason: r.Reason, Peer: origin.Next.Name,
	}
	out.Code, out.Cause = failure.Cause(origin)
	for _, hop := range path {
		out.Hops = append(out.Hops, api.FailureHop{Worker: hop.Worker.Name, Kind: string(hop.Worker.Kind), Status: hop.Status})
	}
	return out
}
