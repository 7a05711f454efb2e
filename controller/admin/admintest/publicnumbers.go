package admintest

import (
	"context"
	"errors"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
)

// Numbers is the real implementation, on the state of DialPlan. No menu can be read, and no mailbox is full.
func (s *Source) Numbers() admin.NumberSource {
	plan := s.DialPlan().(*trunking.Admin)
	plan.Numbers = &deadend.Watch{
		DialPlan: func() (*state.State, dialplan.Network) { return s.DialPlan().(*trunking.Admin).State, plan.Network() },
		Menu: func(context.Context, string) (api.MenuChoices, error) {
			return api.MenuChoices{}, errors.ErrUnsupported
		},
		Full: func() []string { return nil },
	}
	return trunking.NumberCheck{Plan: plan}
}
