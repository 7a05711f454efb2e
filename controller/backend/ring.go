package backend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

// AskRing passes a query to the first pn worker that answers.
func (s *Backend) AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error) {
	groups := slices.DeleteFunc(slices.Collect(s.cfg.Controller.State().Groups()), func(g state.Group) bool { return g.Kind != state.PN })
	if len(groups) == 0 {
		return nil, api.Errorf(api.NotFound, "the cluster has no pn worker").Advise("add one to workers in a node's configuration; see docs/reference/ring.md")
	}
	query, changes := adminquery.Ring, q.Op == api.LeaveOp || q.Op == api.PromoteOp || q.Op == api.SetPNOp
	query.Idempotent = !changes
	anyWorker := func(ctx context.Context, request []byte) (_ []byte, failure error) {
		for _, g := range groups {
			reply, err := s.cfg.Hub.Query(ctx, g.ID, request)
			delivery, transient := errors.AsType[role.DeliveryError](err)
			if err == nil || changes && delivery.MayHaveRun {
				return reply, err
			}
			if failure == nil || transient {
				failure = err
			}
		}
		return nil, failure
	}
	reply, err := role.Ask(ctx, anyWorker, query, q)
	switch {
	case err != nil:
		return nil, api.Errorf(api.Unavailable, "no pn worker answers: %v", err).Advise("see bellwether worker list")
	case reply.Refusal != "":
		return nil, api.Errorf(api.Conflict, "%s", reply.Refusal)
	case changes:
		s.Record(ctx, "pn "+q.Op, q.PN, fmt.Sprint("force ", q.Force))
	}
	return reply.Result, nil
}
