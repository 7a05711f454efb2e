package admintest

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
)

// History returns those of Samples that are later than since.
func (s *Source) History(_ context.Context, since time.Time) (api.History, error) {
	later := slices.DeleteFunc(slices.Clone(s.Samples), func(x api.Sample) bool { return !x.Time.After(since) })
	return api.History{Samples: later}, s.Err
}
