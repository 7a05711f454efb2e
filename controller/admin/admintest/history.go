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

// Archive returns the steps of Archived, of ten seconds each.
func (s *Source) Archive(_ context.Context, span string) (api.Archive, error) {
	return api.Archive{Span: span, StepSeconds: 10, Steps: s.Archived}, s.Err
}

// Incidents returns Happened.
func (s *Source) Incidents(context.Context) ([]api.Incident, error) { return s.Happened, s.Err }
