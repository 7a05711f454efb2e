package admintest

import (
	"context"

	"bellwether/controller/api"
)

// Media asks MediaServer.
func (s *Source) Media(ctx context.Context, q api.MediaQuery) (any, error) {
	if s.Err != nil || s.MediaServer == nil {
		return nil, s.or(api.Errorf(api.Unavailable, "the cluster has no voicemail worker"))
	}
	return q.Ask(ctx, s.MediaServer)
}
