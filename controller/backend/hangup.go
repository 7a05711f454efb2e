package backend

import (
	"cmp"
	"context"
	"fmt"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/state"
	"bellwether/cscf/service/release"
)

// HangUp has the IBCF and the S-CSCFs end calls.
func (s *Backend) HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error) {
	st := s.cfg.Controller.State()
	what, order := "call hangup", release.Order{CallID: release.Listed(h.CallID), Trunk: h.Trunk, Cause: release.Operator, Emergency: h.Force}
	switch {
	case h.User != "":
		sub, ok := resolveSubscriber(st, s.home(), h.User)
		if !ok {
			return api.HangUpResult{}, noSubscriber(h.User)
		}
		what, order.IMPI = what+" --user", sub.IMPI
	case h.Trunk != "":
		if _, ok := st.Trunk(h.Trunk); !ok {
			return api.HangUpResult{}, api.Errorf(api.NotFound, "there is no trunk %.64q", h.Trunk).Advise("see 'bellwether trunk list'")
		}
		what += " --trunk"
	case h.Force:
		what += " --force"
	}
	r, failed := s.endCalls(ctx, order)
	// The list of calls also has web calls, which need not pass an S-CSCF, and ring the next agent
	// when an S-CSCF cancels them.
	if h.CallID != "" && h.CallID != api.AllWebCalls && len(r.Emergency) == 0 && len(s.cfg.Monitor.EndWebCall(ctx, h.CallID).Calls) > 0 {
		r = release.Result{Ended: []string{h.CallID}}
	}
	err := hangUpError(st, order, r, failed)
	if err == nil || len(r.Ended) > 0 {
		s.Record(ctx, what, cmp.Or(order.CallID, order.IMPI, order.Trunk), fmt.Sprint("ended calls: ", len(r.Ended)))
	}
	return api.HangUpResult{Ended: append([]string{}, r.Ended...), Emergency: append([]string{}, r.Emergency...)}, err
}

func (s *Backend) endCalls(ctx context.Context, o release.Order) (release.Result, []state.GroupID) {
	return release.Client(s.cfg.Hub.Query).End(context.WithoutCancel(ctx), s.cfg.Controller.State(), o)
}

// hangUpError says why an order was not carried out in full.
func hangUpError(st *state.State, o release.Order, r release.Result, failed []state.GroupID) error {
	silent := ""
	if len(failed) > 0 {
		g, _ := st.Group(failed[0])
		silent = "worker " + cmp.Or(g.Serving, g.Home)
	}
	return callreport.HangUpError(o, r, silent)
}

// endTrunkCalls runs before a trunk is removed, while its connection and credentials are still
// there. An IBCF that does not answer ends the calls when it sees the removal.
func (s *Backend) endTrunkCalls(ctx context.Context, trunk string) (int, error) {
	r, _ := s.endCalls(ctx, release.Order{Trunk: trunk, DryRun: true})
	if len(r.Emergency) > 0 {
		return 0, api.Errorf(api.Conflict, "trunk %s carries the emergency call %q", trunk, r.Emergency[0]).
			Advise("wait for its end, or end it with 'bellwether call hangup CALL-ID --force'")
	}
	if len(r.Ended) > 0 {
		r, _ = s.endCalls(ctx, release.Order{Trunk: trunk, Cause: release.TrunkRemoved})
	}
	return len(r.Ended), nil
}
