package backend

import (
	"context"
	"encoding/json"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
)

// Numbers is that of admin.Source.
func (s *Backend) Numbers() admin.NumberSource {
	return trunking.NumberCheck{Plan: s.dialPlan()}
}

func (s *Backend) newNumberWatch() *deadend.Watch {
	return &deadend.Watch{
		DialPlan: func() (*state.State, dialplan.Network) {
			return s.cfg.Controller.State(), dialplan.Network{Domain: s.cfg.Domain}
		},
		Menu: s.menuChoices,
		Full: func() []string { return s.cfg.Monitor.FullMailboxes(time.Now()) },
	}
}

// menuChoices asks the voicemail worker once, so that no change waits for one that is down.
func (s *Backend) menuChoices(ctx context.Context, identity string) (menu api.MenuChoices, _ error) {
	g, _ := s.cfg.Controller.State().VoicemailGroup()
	reply, err := role.AskOnce(ctx, s.cfg.Hub.Role(g.ID), adminquery.Media, api.MediaQuery{Op: api.ListChoices, User: identity})
	if err != nil {
		return menu, err
	}
	if reply.Error != nil {
		return menu, reply.Error
	}
	err = json.Unmarshal(reply.Result, &menu)
	return menu, err
}

// warnOfDeadEnds names the public numbers that a plan cuts off by removing the last voicemail worker.
func (s *Backend) warnOfDeadEnds(ctx context.Context, p *plan.Plan) {
	draft, removes := s.dialPlan().Draft(), false
	for _, step := range p.Actions {
		if step.Command != nil && draft.Stage(*step.Command) == nil {
			removes = removes || step.Command.RemoveWorker != nil
		}
	}
	if removes {
		p.Warnings = append(p.Warnings, draft.NewDeadEnds(ctx, nil).Warnings()...)
	}
}
