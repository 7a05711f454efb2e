package client

import (
	"context"
	"fmt"
	"slices"

	"bellwether/controller/state"
)

// store commits a profile. The HSS wins over the stored copies: a subscriber who has one of its
// identities loses that, and is de-registered before, or the phone could go on calling with it.
func (c *Client) store(ctx context.Context, put *state.PutExternal) error {
	st := c.cfg.Env.State()
	for _, loser := range losers(st, put.Subscriber) {
		if err := c.deregister(ctx, loser.IMPI, loser.Usable() == ""); err != nil {
			return fmt.Errorf("de-register %s, whose identity the HSS gives to %s: %w", loser.IMPI, put.Subscriber.IMPI, err)
		}
		c.cfg.Log.Info("the HSS gives an identity to another subscriber", "from", loser.IMPI, "to", put.Subscriber.IMPI)
		put.Take = true
	}
	return c.commit(state.Command{PutExternal: put})
}

// losers returns the other external subscribers who have an identity of sub, each with the
// identities that it keeps.
func losers(st *state.State, sub state.Subscriber) (all []state.Subscriber) {
	for _, id := range sub.Identities {
		holder, _ := st.SubscriptionByIdentity(id.URI)
		if holder.IMPI == sub.IMPI || !st.External(holder.IMPI) || st.Transient(holder.IMPI) {
			continue
		}
		i := slices.IndexFunc(all, func(s state.Subscriber) bool { return s.IMPI == holder.IMPI })
		if i < 0 {
			i, all = len(all), append(all, holder)
		}
		all[i].Identities = slices.DeleteFunc(slices.Clone(all[i].Identities), func(own state.Identity) bool { return own.URI == id.URI })
	}
	return all
}
