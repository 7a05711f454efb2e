package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
)

// DialPlan returns the trunks and routes of the current state, for one request.
func (s *Backend) DialPlan() api.DialPlanSource { return fetchingDialPlan{s.dialPlan(), s} }

func (s *Backend) dialPlan() *trunking.Admin {
	st := s.cfg.Controller.State()
	return &trunking.Admin{
		State: st, Home: s.home(), EmergencyNumbers: s.cfg.EmergencyNumbers, Propose: s.commitDialPlan, Refusal: refused, Status: s.cfg.Monitor.Trunks,
		EndCalls: s.endTrunkCalls, Numbers: s.numbers,
		Identity: func(name string) (string, error) {
			aor, err := resolveIdentity(st, s.home(), name)
			return publicFor(st, aor), err
		},
		Record: func(ctx context.Context, what, target, detail string) {
			s.Record(ctx, what, target, detail)
			s.settle(ctx)
		},
	}
}
