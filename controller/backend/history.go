package backend

import (
	"context"
	"time"

	"bellwether/controller/api"
)

// History returns the samples that this node took after a time.
func (s *Backend) History(_ context.Context, since time.Time) (api.History, error) {
	return s.cfg.Hub.History(since), nil
}
