package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/profiles"
	"bellwether/controller/state"
	"bellwether/cscf/routing/locate"
)

// FilterCriteria returns the criteria of the current state, for one request.
func (s *Backend) FilterCriteria() api.IFCSource { return s.profiles() }

func (s *Backend) profiles() *profiles.Admin {
	st := s.cfg.Controller.State()
	return &profiles.Admin{
		State: st, Home: s.home(), Propose: s.Propose, Record: s.Record,
		Identity: func(name string) (string, error) { return resolveIdentity(st, s.home(), name) },
		SetServers: func(ctx context.Context, old, servers string) error {
			_, err := s.Set(ctx, state.TrustedServersSetting, servers, &old, 0)
			return err
		},
		DNS: new(locate.System),
	}
}
