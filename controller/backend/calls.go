package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// askCalls asks every worker process for halves of calls, and returns how many did
// not answer, or are not linked though they have some.
func (s *Backend) askCalls(ctx context.Context, awaited func(state.Group) bool, m rpc.CallsMsg, got func(rpc.CallsReply)) (missing int) {
	missing = s.cfg.Hub.AskGroups(ctx, awaited, rpc.Calls, rpc.Encode(m), func(b []byte) error {
		var r rpc.CallsReply
		if err := rpc.Decode(b, &r); err != nil {
			return err
		}
		got(r)
		return nil
	})
	st := s.cfg.Controller.State()
	return missing + s.unlinked(func(w state.Worker) bool { return w.Kind.Is(state.ReportsCalls) && serves(st, w.ID, w.Kind) })
}

// halves goes through what the S-CSCFs know of calls, each half of a call by
// itself, and returns how many worker processes did not say.
func (s *Backend) halves(ctx context.Context, got func(rpc.Call)) (missing int) {
	none := func(state.Group) bool { return false } // a plan must not wait for the group that it is to move
	return s.askCalls(ctx, none, rpc.CallsMsg{}, func(r rpc.CallsReply) {
		for _, c := range r.Calls {
			got(c)
		}
	})
}

// Calls has the worker processes filter, order and cut.
func (s *Backend) Calls(ctx context.Context, q api.CallQuery) (api.CallList, error) {
	st := s.cfg.Controller.State()
	if _, ok := st.Worker(q.Worker); !ok && q.Worker != "" {
		return api.CallList{}, noWorker(q.Worker)
	}
	serving := map[uint32]string{}
	for g := range st.Groups() {
		serving[g.ID] = g.Serving
	}
	withCalls := func(g state.Group) bool { return g.Kind.Is(state.ReportsCalls) }
	out, answered, err := callreport.Calls(q, serving, func(m rpc.CallsMsg, got func(rpc.CallsReply)) int { return s.askCalls(ctx, withCalls, m, got) })
	if err == nil && out.Silent > 0 && !answered {
		return api.CallList{}, silent(out.Silent)
	}
	s.addAudio(ctx, out.Calls)
	return out, err
}
