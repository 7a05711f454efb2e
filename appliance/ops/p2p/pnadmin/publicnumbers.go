package pnadmin

import (
	"context"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/monitor"
	"bellwether/controller/state"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver"
)

// Numbers is that of admin.Source.
func (s *Source) Numbers() admin.NumberSource {
	return trunking.NumberCheck{Plan: s.dialPlan()}
}

func (s *Source) newNumberWatch() *deadend.Watch {
	return &deadend.Watch{
		DialPlan: func() (*state.State, dialplan.Network) {
			st, sites := s.pn.Directory.DialPlan()
			return st, s.pn.Directory.Network(sites)
		},
		Menu: func(ctx context.Context, identity string) (api.MenuChoices, error) {
			return mediaserver.Admin{Store: s.pn.RingSource(), Domain: s.cfg.Domain}.Choices(ctx, identity)
		},
		Full: func() []string {
			s.survey.mu.Lock()
			defer s.survey.mu.Unlock()
			return monitor.FullMailboxes(s.survey.last.Alarms)
		},
	}
}
