package admintest

import (
	"context"
	"encoding/json"

	"bellwether/controller/api"
)

// AskRing answers as a cluster without a pn worker does.
func (s *Source) AskRing(context.Context, api.RingQuery) (json.RawMessage, error) {
	return nil, api.Errorf(api.NotFound, "the cluster has no pn worker")
}
