package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

// CallRecords asks every node for a page and makes one of them.
func (s *Backend) CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	list := s.copiedRecords()
	return callreport.Records{Calls: s.Calls, List: func(ctx context.Context, q cdr.Query) ([]cdr.Record, bool, int, error) {
		records, more, answered, missing := list(ctx, q)
		if missing > 0 && answered == 0 {
			return nil, false, missing, silent(missing)
		}
		return records, more, missing, nil
	}}.Page(ctx, q)
}

// CallRecordFiles returns the files of call records that the nodes have now.
func (s *Backend) CallRecordFiles(ctx context.Context) *replica.Catalog {
	_, led := s.cfg.Controller.Leader()
	return replica.NewCatalog(ctx, s.cfg.Controller.State(), led, s.askReplica)
}

func (s *Backend) askReplica(ctx context.Context, node string, r replica.Request) (reply replica.Reply, err error) {
	b, err := s.cfg.Hub.AskNode(ctx, rpc.NodeMsg{Node: node, Service: replica.Service, Request: rpc.Encode(r)})
	if err == nil {
		err = rpc.Decode(b, &reply)
	}
	return reply, err
}

// copiedRecords lists from one catalog, so that a silent node is waited for once.
func (s *Backend) copiedRecords() func(context.Context, cdr.Query) ([]cdr.Record, bool, int, int) {
	var files *replica.Catalog
	return func(ctx context.Context, q cdr.Query) (page []cdr.Record, more bool, answered, missing int) {
		if files == nil {
			files = s.CallRecordFiles(ctx)
		}
		page, more = files.List(ctx, q)
		return page, more, len(files.Answered), len(files.Missing)
	}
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
