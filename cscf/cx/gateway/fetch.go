package gateway

import (
	"context"

	"bellwether/cscf/cx"
	"bellwether/cscf/role"
)

// fetch answers adminquery.FetchUser.
func (g *Gateway) fetch(_ context.Context, impu string) (refusal string, _ error) {
	if _, err := g.activeNode(); err != nil {
		return "", err
	}
	c := g.active.Load()
	if c == nil {
		return "", role.ErrNotServing
	}
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	err := c.Fetch(ctx, impu)
	if err == nil || cx.Unavailable(err) {
		return "", err
	}
	return err.Error(), nil
}
