package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// Configuration is that of admin.Source.
func (s *Backend) Configuration() api.ConfigSource { return s.configuration }

func (s *Backend) newConfiguration() *configure.System {
	return &configure.System{
		Source: s, Node: s.cfg.Node, Plan: s.dialPlan, ParseSetting: parseSetting, Saved: s.cfg.SavedConfig,
		Initial: map[string]string{membership.WaitSetting: "on"},
		Identity: func(st *state.State, name string) (string, error) {
			aor, err := resolveIdentity(st, s.home(), name)
			return publicFor(st, aor), err
		},
		Cluster: &configure.Cluster{WebCallSource: s, Ready: s.checkUpgraded, Profiles: s.profiles, CheckAgentGroup: checkAgentGroup},
	}
}

// checkUpgraded refuses to plan with a state that cannot hold all of a configuration.
func (s *Backend) checkUpgraded(ctx context.Context) error {
	raised, err := s.raiseSchema(ctx, state.Version)
	if err == nil && !raised {
		return api.Errorf(api.Conflict, "a configuration cannot be compared or applied until every node runs this version").Advise("finish the upgrade")
	}
	return err
}
