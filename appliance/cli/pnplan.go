package cli

import (
	"context"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
	"bellwether/tui/ring"
)

// pnChange completes a command that changes one PN, by default this one, after its plan.
func (a *app) pnChange(dir *string, c *cobra.Command, done string,
	plan func(api.Ring, string) (ring.Plan, error), change func(context.Context, p2p.Client, string) error,
) *cobra.Command {
	var f consent
	f.flags(c)
	c.Args = between(0, pnArg)
	return askPN(a, dir, c, func(ctx context.Context, client p2p.Client, args []string) (ring.Plan, error) {
		r, err := client.Ring(ctx)
		if err != nil {
			return ring.Plan{}, err
		}
		p, err := plan(r, append(args, r.Self)[0])
		if err != nil {
			return p, err
		}
		if !a.json {
			if err := a.printLine("%s", p); err != nil {
				return p, err
			}
		}
		if f.dry {
			return p, nil
		}
		if err := a.agree(ctx, f); err != nil {
			return p, err
		}
		return p, change(ctx, client, p.PN)
	}, func(p ring.Plan) error {
		if f.dry {
			return nil
		}
		return a.printLine("%s %s", clean(p.Label()), done)
	})
}

func (a *app) pnLeave(dir *string) *cobra.Command {
	var force bool
	c := a.pnChange(dir, &cobra.Command{
		Use: "leave [PN]", Short: "Hand over a PN's users and remove it from the ring",
		Annotations: runs(onPN),
		Long: "Make a PN, by default this one, hand its users over to the others, stop, and delete its settings. Phones that\n" +
			"registered through it must register at another PN. Calls over its media relay or its trunks are released.",
		Example: "  bellwether pn leave munich --dry-run\n  bellwether pn leave munich",
	}, "has left the ring", ring.PlanLeave, func(ctx context.Context, c p2p.Client, pn string) error { return c.LeaveRing(ctx, pn, force) })
	c.Flags().BoolVar(&force, "force", false, "leave even as the last super node or with queued call records, and lose that data; end emergency calls too")
	return c
}

func (a *app) pnPromote(dir *string) *cobra.Command {
	return a.pnChange(dir, &cobra.Command{
		Use: "promote [PN]", Short: "Make an ordinary node a super node",
		Annotations: runs(onPN),
		Long:        "Promote an ordinary node, by default this one, to own a share of the ring's users. Phones and calls are not interrupted.",
		Example:     "  bellwether pn promote munich",
	}, "is a super node", ring.PlanPromote, func(ctx context.Context, c p2p.Client, pn string) error { return c.Promote(ctx, pn) })
}
