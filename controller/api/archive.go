package api

import (
	"context"
	"net/url"
	"time"
)

// PathArchive is the route of an Archive; ?span= is one of ArchiveSpans.
const PathArchive = "/v1/history/archive"

// ArchiveSpans are the spans for which a node keeps an Archive, the shortest first.
var ArchiveSpans = []string{"hour", "day", "week"}

// Archive is what the answering node measured up to now. It outlasts a restart.
type Archive struct {
	Span        string        `json:"span"`
	StepSeconds int           `json:"step_seconds"`
	Steps       []ArchiveStep `json:"steps"` // all of the span, the oldest first
}

// ArchiveStep consolidates the samples of one step.
type ArchiveStep struct {
	Time time.Time `json:"time"` // of its start
	// Samples is how many seconds were measured. 0 is a gap, whose figures mean nothing.
	Samples       int     `json:"samples"`
	Calls         float64 `json:"calls"`         // mean per second
	Registrations float64 `json:"registrations"` // mean per second
	Failures      float64 `json:"failures"`      // in the worst second
	SetupP99MS    float64 `json:"setup_p99_ms"`  // of the worst sample
	// Interrupted says that a group failed over or had no service, or that the node started.
	Interrupted bool `json:"interrupted,omitempty"`
}

// Archive returns the archive of one of ArchiveSpans.
func (c *Client) Archive(ctx context.Context, span string) (Archive, error) {
	return get[Archive](ctx, c, PathArchive, url.Values{"span": {span}})
}
