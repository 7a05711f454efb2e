package backend

import (
	"context"
	"encoding/json"
	"fmt"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// AskRing passes a query to the first pn worker that answers.
func (s *Backend) AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error) {
	query, _ := json.Marshal(q) // its types always encode
	failure := api.Errorf(api.NotFound, "the cluster has no pn worker").Advise("add one to workers in a node's configuration; see docs/guides/ring.md")
	for g := range s.cfg.Controller.State().Groups() {
		if g.Kind != state.PN {
			continue
		}
		var reply api.RingReply
		answer, err := s.cfg.Hub.Query(ctx, g.ID, query)
		if err == nil {
			err = json.Unmarshal(answer, &reply)
		}
		switch {
		case err != nil:
			failure = api.Errorf(api.Unavailable, "no pn worker answers: %v", err).Advise("see bellwether worker list")
			continue
		case reply.Refusal != "":
			return nil, api.Errorf(api.Conflict, "%s", reply.Refusal)
		case q.Op == api.LeaveOp || q.Op == api.PromoteOp:
			s.Record(ctx, "pn "+q.Op, q.PN, fmt.Sprint("force ", q.Force))
		}
		return reply.Result, nil
	}
	return nil, failure
}
