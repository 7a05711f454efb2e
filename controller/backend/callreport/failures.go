package callreport

import (
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/failure"
)

// Failures returns a page of the error responses to phones, each with its cause, and whether any
// process answered. askAll sends a query to all processes, and counts the silent ones.
func Failures(q api.FailureQuery, askAll func(failure.Query) ([]failure.Page, int)) (out api.FailurePage, answered bool, err error) {
	query := failure.Query{Refused: q.Refused, Match: strings.ToValidUTF8(q.Match, "?"), Limit: q.Limit}
	if q.After != "" {
		if _, err := fmt.Sscanf(q.After, "%d-%d", &query.After.At, &query.After.Seq); err != nil {
			return out, false, noNext(q.After)
		}
	}
	pages, silent := askAll(query)
	page := failure.Merge(q.Limit, pages...)
	inner := innerHops(q.Refused, page.Records, askAll)
	for _, r := range page.Records {
		out.Failures = append(out.Failures, explain(failure.Path(r, inner[r.CallID])))
	}
	if n := len(out.Failures); n > 0 && page.More {
		out.Next = out.Failures[n-1].ID
	}
	out.Silent = silent
	return out, len(pages) > 0, nil
}

// innerHops returns, by Call-ID, what the hops behind the first recorded.
func innerHops(refused bool, edge []failure.Record, askAll func(failure.Query) ([]failure.Page, int)) map[string][]failure.Record {
	q := failure.Query{Refused: refused, Limit: failure.Capacity}
	for _, r := range edge {
		if r.Next.Group != 0 {
			q.CallIDs = append(q.CallIDs, r.CallID)
		}
	}
	if len(q.CallIDs) == 0 {
		return nil
	}
	pages, _ := askAll(q) // a missing hop shortens a path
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
