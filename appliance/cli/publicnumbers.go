package cli

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
)

// listingDelay is how long a ring may take to list the users and mailboxes that it has stored.
const listingDelay = 2 * time.Second

// deadEndsOf returns those of a cluster that does not run. Its menus and full mailboxes are not known.
func deadEndsOf(st *state.State) api.NumberReport {
	domain, _ := st.Setting(state.DomainSetting)
	return deadend.Check(deadend.Facts{State: st, Network: dialplan.Network{Domain: domain}}).Report()
}

// warningOfDeadEnds adds the public numbers that lead nowhere afterwards to a restore into a running
// cluster or ring. A failed check undoes nothing.
func (a *app) warningOfDeadEnds(ctx context.Context, connect func(context.Context) (*api.Client, error), restore func() error) func() error {
	return func() error {
		if err := restore(); err != nil {
			return err
		}
		c, err := connect(ctx)
		if err != nil {
			return nil
		}
		defer c.Close()
		report, _ := c.PublicNumbers(ctx, api.NumberQuery{})
		if len(report.DeadEnds) > 0 && cadence.Sleep(ctx, listingDelay) {
			report, _ = c.PublicNumbers(ctx, api.NumberQuery{})
		}
		return a.printWithWarnings(report.Warnings())
	}
}

// deadEnds returns the answer to a query, from the node or PN of a media server. A failed check stops no change.
func deadEnds(ctx context.Context, s api.MediaCatalog, q api.NumberQuery) api.NumberReport {
	c, ok := s.(*api.Client)
	if ring, atPN := s.(ringCatalog); atPN {
		var err error
		if c, err = ring.pn.Admin(ctx); err != nil {
			return api.NumberReport{}
		}
		defer c.Close()
	} else if !ok {
		return api.NumberReport{}
	}
	report, _ := c.PublicNumbers(ctx, q)
	return report
}
