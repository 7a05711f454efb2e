package cli

import (
	"context"

	"bellwether/controller/api"
)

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
