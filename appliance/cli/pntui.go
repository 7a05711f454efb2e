package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/appliance/ops/setup"
	"bellwether/controller/api"
	screens "bellwether/tui/app"
)

func (a *app) pnTUI(dir *string) *cobra.Command {
	return &cobra.Command{
		Use: "tui", Short: "Show the ring on one screen", Args: exactly(), ValidArgsFunction: cobra.NoFileCompletions,
		Annotations: runs(onPN),
		Long: "Show the ring of this machine's PN: arcs, PNs, fingers and lookups, with pages for users, calls, subscribers,\n" +
			"alarms, settings, trunks and voicemail. A PN leaves or is promoted only after its plan was shown. ? lists\n" +
			"the keys. Without a terminal this prints what 'bellwether pn list' does.",
		RunE: func(c *cobra.Command, _ []string) error { return a.runPNTUI(c, *dir, false) },
	}
}

// runPNTUI shows a PN's ring, or with plain or without a terminal lists it.
func (a *app) runPNTUI(c *cobra.Command, dir string, plain bool) error {
	if plain || a.json || !a.interactive() {
		return a.pnList(&dir).RunE(c, nil)
	}
	return showPN(c.Context(), p2p.Client{Dir: dir}, nil)
}

// showPN runs the terminal UI at a PN without a cluster; figures is optional.
func showPN(ctx context.Context, pn p2p.Client, figures func() string) error {
	asking, cancel := context.WithTimeout(ctx, changeIn)
	defer cancel()
	r, err := pn.Ring(asking)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("permission denied for the PN of %s; run this with sudo", pn.Dir)
	} else if err != nil {
		return advisePN(err)
	}
	admin, err := pn.Admin(asking)
	if err != nil {
		return err
	}
	defer admin.Close()
	return screens.Run(ctx, screens.Config{
		Client: admin, Ring: pn, Voicemail: ringCatalog{pnadmin.NewMedia(pn, r.Domain), pn},
		Name: "at PN " + r.Names().Of(r.Self), Aside: figures, CommandLine: commandLine(onPN),
	})
}

// pnBanner is the console's line about the package's PN.
func pnBanner(ctx context.Context) string {
	r, err := p2p.Client{Dir: setup.PNDir}.Ring(ctx)
	if err != nil {
		return "The PN does not answer; 'journalctl -u bellwether-pn' says why."
	}
	self, known := r.Names().Of(r.Self), len(r.PNs)
	up := len(slices.DeleteFunc(r.PNs, func(p api.PN) bool { return !p.Up }))
	return clean(fmt.Sprintf("PN %s of the ring %s; %d of %d PNs are up.", self, r.Domain, up, known))
}
