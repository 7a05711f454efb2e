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
		Use: "upgrade", Short: "Restart the nodes one by one with the installed version", Args: exactly(),
		Annotations: runs(onNode),
		Long: "Restart the nodes that have a new package installed, one by one and the leader last. Each node makes a backup and\n" +
			"hands over its users, calls and addresses, and must be up and in sync before the next one restarts; otherwise the\n" +
			"upgrade stops. If it is interrupted, run it again. Afterwards groups are given back according to ha.giveback.",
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
			if err := upgrade.CheckVersions(s); err != nil && len(steps) > 0 {
				return err
			}
			if !a.json {
				for _, n := range s.Nodes {
					fmt.Fprintf(a.out, "%s runs %s\n", clean(n.Name), clean(n.Versions()))
				}
				fmt.Fprintf(a.out, "Plan: restart %d node%s\n", len(steps), ending(len(steps)))
				if len(steps) < len(s.Nodes) {
					fmt.Fprintln(a.out, "The other nodes are unchanged. To change the version of one, first run 'apt install --reinstall ./FILE.deb' on it.")
				}
			}
			_, voters := s.Voters()
			switch unwell := upgrade.Unwell(s); {
			case len(steps) == 0 || f.dry:
			case unwell != nil:
				return api.Errorf(api.Conflict, "no node can be restarted safely: %v", unwell).Advise("fix what 'bellwether status' shows, then run this again")
			case len(s.Nodes) == 1 && !force:
				return errors.New("restarting the only node interrupts service; give --force to do it anyway")
			case voters == 1 && !upgrade.HandsOverVote(s) && !force:
				return errors.New("restarting the only voter interrupts service; add nodes until three vote, or give --force")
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
	c.Flags().BoolVar(&force, "force", false, "upgrade a single node, or a voter that cannot hand over, with an outage")
	c.Flags().DurationVar(&patience, "within", 5*time.Minute, "`TIME` allowed for each node to come back up")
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
