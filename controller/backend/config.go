package backend

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/state"
	"bellwether/cscf/service/vet"
)

// Configuration is that of admin.Source.
func (s *Backend) Configuration() api.ConfigSource { return s.configuration }

func (s *Backend) newConfiguration() *configure.System {
	return &configure.System{
		Source: s, Node: s.cfg.Node, Plan: s.dialPlan, ParseSetting: parseSetting, Saved: s.cfg.SavedConfig,
		Identity: func(st *state.State, name string) (string, error) {
			aor, err := resolveIdentity(st, s.home(), name)
			return publicFor(st, aor), err
		},
		Cluster: &configure.Cluster{
			WebCallSource: s, Ready: s.checkUpgraded, Profiles: s.profiles, FetchUser: s.fetchFilesUser, CheckAgentGroup: s.checkFilesAgentGroup,
			StoreAgentGroup: s.putAgentGroup,
			Exclusively:     s.exclusively, NoteApply: s.noteApply, LastApply: func() configure.LastApply { return applying(s.cfg.Controller.State()).Last },
		},
	}
}

// checkFilesAgentGroup lets a file name the extensions of a PBX as the commands do.
func (s *Backend) checkFilesAgentGroup(g api.AgentGroup, rule vet.Rule) (api.AgentGroup, state.Command, error) {
	if complete := s.cfg.AtPBX; complete != nil {
		g.Agents, g.Voicemail = slices.Clone(g.Agents), complete(g.Voicemail)
		for i, agent := range g.Agents {
			g.Agents[i] = complete(agent)
		}
	}
	return checkAgentGroup(s.cfg.Controller.State(), g, rule)
}

func (s *Backend) fetchFilesUser(ctx context.Context, name string) (string, error) {
	u := api.SubscriberUpdate{IMPI: api.QualifiedIMPI(name, s.cfg.Domain)}
	err := s.nameOutsideUser(ctx, &u)
	return u.IMPI, err
}

// checkUpgraded refuses to plan with a state that cannot hold all of a configuration.
func (s *Backend) checkUpgraded(ctx context.Context) error {
	raised, err := s.raiseSchema(ctx, state.Version)
	if err == nil && !raised {
		return api.Errorf(api.Conflict, "a configuration cannot be compared or applied until every node runs this version").Advise("finish the upgrade")
	}
	return err
}
