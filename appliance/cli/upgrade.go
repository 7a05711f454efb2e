package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/upgrade"
	"bellwether/controller/api"
)

// noticedWithin is how long a node takes to notice that another version is installed.
const noticedWithin = 2 * time.Second

func (a *app) clusterUpgrade() *cobra.Command {
	var f consent
	var force bool
	var patience time.Duration
	c := &cobra.Command{
		Use: "upgrade", Short: "Restart the nodes one by one with the version that is installed", Args: exactly(),
		Long: "Restart the nodes at which a new package is installed, one by one and the leader last. Each makes a backup, hands\n" +
			"its users, calls and addresses over, and has to be back and in sync before the next one. It stops at the first\n" +
			"that is not. If it is broken off, run it again. Groups go home by themselves afterwards, as ha.giveback says.",
		Example: "  apt install ./bellwether_NEW_amd64.deb    # on each node\n  bellwether cluster upgrade                # on any one",
		RunE: a.askWithin(24*time.Hour, func(ctx context.Context, c *api.Client, _ []string) error {
			if err := a.shows(f); err != nil {
				return err
			}
			s, err := installedAt(ctx, c)
			if err != nil {
				return err
			}
			steps := upgrade.Plan(s)
			if !a.json {
				for _, n := range s.Nodes {
					fmt.Fprintf(a.out, "%s runs %s\n", clean(n.Name), clean(n.Versions()))
				}
				fmt.Fprintf(a.out, "Plan: restart %d node%s\n", len(steps), ending(len(steps)))
				if len(steps) < len(s.Nodes) {
					fmt.Fprintln(a.out, "The others stay as they are. Where one is to run another version, 'apt install --reinstall ./FILE.deb' there first.")
				}
			}
			switch unwell := upgrade.Unwell(s); {
			case len(steps) == 0 || f.dry:
			case unwell != nil:
				return api.Errorf(api.Conflict, "no node can be spared: %v", unwell).Advise("mend what 'bellwether status' shows, then run this again")
			case len(s.Nodes) == 1 && !force:
				return errors.New("nobody serves while the only node restarts; give --force to do it all the same")
			default:
				if err = a.agree(ctx, f); err == nil {
					err = upgrade.Run(ctx, c, steps, patience, a.progress)
				}
			}
			if err != nil || !a.json {
				return err
			}
			return a.print(steps)
		}),
	}
	f.flags(c)
	c.Flags().BoolVar(&force, "force", false, "also where the cluster has one node")
	c.Flags().DurationVar(&patience, "within", 5*time.Minute, "`TIME` that each node has to be back")
	return c
}

// installedAt is the status when all nodes know of what was installed just now.
func installedAt(ctx context.Context, c *api.Client) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, noticedWithin+lookIn)
	defer cancel()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if s, err := c.Status(ctx); err != nil || len(upgrade.Plan(s)) == len(s.Nodes) || time.Since(began) > noticedWithin {
			return s, late(err, lookIn)
		}
	}
}
