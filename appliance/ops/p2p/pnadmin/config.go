package pnadmin

import (
	"context"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/controller/backend/configure"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
)

// Configuration is that of admin.Source.
func (s *Source) Configuration() api.ConfigSource { return s.configuration }

func (s *Source) newConfiguration() *configure.System {
	dir := s.pn.Directory
	return &configure.System{
		Source: s, Node: s.cfg.Self, Plan: s.dialPlan, Saved: configfile.Saved{Dir: s.cfg.Dir},
		Identity: func(_ *state.State, name string) (string, error) {
			aor, err := dir.AOR(name)
			return aor, unavailable(err)
		},
		ParseSetting: func(st *state.State, x api.Setting, value string) (string, error) {
			return parseSetting(st, dir.Names(), x.Name, value)
		},
		Ring: &configure.Ring{Users: s.configUsers, CheckUser: s.checkFit, WithPN: dir.WithPN},
	}
}

func (s *Source) configUsers(ctx context.Context) (all []configure.RingUser, _ error) {
	users, whole := s.pn.Directory.Users(ctx, directory.UserQuery{Secrets: true})
	if !whole {
		return nil, errPartial
	}
	for _, u := range users {
		if u.Password != nil {
			all = append(all, configure.RingUser{NewSubscriber: withSecrets(u, s.cfg.Domain), Since: u.Since, Site: u.Site, OfCluster: u.Cluster})
		}
	}
	return all, nil
}
