package cli

import (
	"context"
	"slices"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/cscf/ipsec"
)

const nextForHandsets = "  sudo bellwether hss peers\n  sudo bellwether user show IMSI\n    (says at which step a handset has stopped)\n"

// switchIPsecOn needs a quorum, so the setup of each of a cluster's first nodes tries it. A failure
// is no reason to undo a node that votes.
func (a *app) switchIPsecOn(ctx context.Context, cfg *config.Config) {
	const command = "'sudo bellwether settings set " + ipsec.ModeSetting + " on'"
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	if s, err := c.Status(ctx); err != nil || !s.Quorum {
		a.progress("IPsec is still off. The setup of the node that completes the quorum switches it on, as does %s.", command)
		return
	}
	all, err := c.Settings(ctx)
	if err == nil && !slices.ContainsFunc(all, func(s api.Setting) bool { return s.Name == ipsec.ModeSetting && ipsec.Enabled(s.Value) }) {
		_, err = c.Set(ctx, ipsec.ModeSetting, ipsec.On)
	}
	if err != nil {
		a.progress("IPsec is still off (%v); run %s.", err, command)
		return
	}
	a.progress("IPsec is on.")
}
