package checkup

import (
	"context"
	"slices"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

func nodeDialPlan(cfg *config.Config) []Finding {
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	return dialPlan(context.Background(), c)
}

func pnDialPlan(ctx context.Context, pn p2p.Client) []Finding {
	c, err := pn.Admin(ctx)
	if err != nil {
		return nil // the finding of the ring has it
	}
	defer c.Close()
	return dialPlan(ctx, c)
}

// dialPlan reports what only a running node or PN can tell of its dial plan.
func dialPlan(ctx context.Context, c *api.Client) []Finding {
	return slices.Concat(emergency(ctx, c), PublicNumbers(ctx, c), doubts(ctx, c))
}
