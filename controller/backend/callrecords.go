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
	ask, err := callreport.RecordQuery(q)
	if err != nil {
		return api.CallRecordPage{}, err
	}
	list := s.listCopiedRecords
	if s.cfg.Controller.State().Schema() < state.CallRecordsVersion {
		list = s.listOwnRecords
	}
	records, more, answered, missing := list(ctx, ask)
	if missing > 0 && answered == 0 {
		return api.CallRecordPage{}, silent(missing)
	}
	return callreport.RecordPage(records, more, missing), nil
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

func (s *Backend) listCopiedRecords(ctx context.Context, q cdr.Query) (page []cdr.Record, more bool, answered, missing int) {
	files := s.CallRecordFiles(ctx)
	page, more = files.List(ctx, q)
	return page, more, len(files.Answered), len(files.Missing)
}

// listOwnRecords is for a cluster with nodes of a release that keeps no copies.
func (s *Backend) listOwnRecords(ctx context.Context, q cdr.Query) (page []cdr.Record, more bool, answered, missing int) {
	missing = s.cfg.Hub.AskAll(ctx, rpc.CDRs, rpc.Encode(q), func(b []byte) error {
		var m rpc.CDRsReply
		if err := rpc.Decode(b, &m); err != nil {
			return err
		}
		page, more, answered = append(page, m.Records...), more || m.More, answered+1
		return nil
	})
	page, cut := cdr.Merge(q, page)
	return page, more || cut, answered, missing + s.unlinked(func(state.Worker) bool { return true })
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
