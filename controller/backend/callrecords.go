package backend

import (
	"context"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

// CallRecords asks every node for a page and makes one of them. A node whose
// worker process is not linked counts as silent: it has records, too.
func (s *Backend) CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	ask := cdr.Query{Since: q.Since, Until: q.Until, User: q.User, CallID: q.CallID, Limit: q.Limit}
	if q.After != "" {
		at, id, ok := strings.Cut(q.After, " ")
		end, err := time.Parse(time.RFC3339Nano, at)
		if !ok || err != nil {
			return api.CallRecordPage{}, api.Errorf(api.Invalid, "after is %q", q.After).Advise("give the next of the previous page")
		}
		ask.After = cdr.Cursor{End: end, ID: id}
	}
	var pages [][]cdr.Record
	further := false
	missing := s.cfg.Hub.AskAll(ctx, rpc.CDRs, rpc.Encode(ask), func(b []byte) error {
		var m rpc.CDRsReply
		if err := rpc.Decode(b, &m); err != nil {
			return err
		}
		pages, further = append(pages, m.Records), further || m.More
		return nil
	})
	missing += s.unlinked(func(state.Worker) bool { return true })
	if missing > 0 && len(pages) == 0 {
		return api.CallRecordPage{}, silent(missing)
	}
	records, more := cdr.Merge(ask, pages...)
	out := api.CallRecordPage{Silent: missing}
	for _, r := range records {
		out.Records = append(out.Records, api.CallRecord(r))
	}
	if n := len(records); n > 0 && (more || further) {
		last := records[n-1].Cursor()
		out.Next = last.End.Format(time.RFC3339Nano) + " " + last.ID
	}
	return out, nil
}

// unlinked counts the nodes whose worker process is not linked and that have a
// worker that counts.
func (s *Backend) unlinked(counts func(state.Worker) bool) int {
	linked, gone := s.cfg.Hub.Picture().Reports, map[string]bool{}
	for w := range s.cfg.Controller.State().Workers() {
		if _, ok := linked[w.Node]; !ok && counts(w) {
			gone[w.Node] = true
		}
	}
	return len(gone)
}
