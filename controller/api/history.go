package api

import (
	"context"
	"net/url"
	"time"
)

// PathHistory is the route of a History; ?since= in RFC 3339 leaves out the samples up to that time.
const PathHistory = "/v1/history"

// HistoryLength is how many samples a node keeps.
const HistoryLength = 300

// History is what the answering node measured in the last minutes. It starts empty with the node.
type History struct {
	Samples []Sample `json:"samples"` // one a second, the oldest first
}

// Sample is the cluster during one second.
type Sample struct {
	Time time.Time `json:"time"`
	// Rates per second, of what Traffic counts.
	Calls         float64 `json:"calls"`
	Registrations float64 `json:"registrations"`
	Failures      float64 `json:"failures"`
	// SetupP99MS is the 99th percentile of the call setup time, in ms; 0: there was no call.
	SetupP99MS float64 `json:"setup_p99_ms"`
	// Failovers counts the groups whose active worker changed.
	Failovers int                   `json:"failovers,omitempty"`
	Nodes     map[string]NodeSample `json:"nodes"` // by name, of those whose worker process is up
	Loads     map[string]float64    `json:"loads"` // Worker.Load, by id
}

// NodeSample is a node's worker process during one second.
type NodeSample struct {
	CPU       float64 `json:"cpu"` // cores in use
	Executors int     `json:"executors"`
	DelayMS   float64 `json:"delay_ms"`       // queue delay of the event router
	Shed      float64 `json:"shed,omitempty"` // messages per second that the event router refused
}

// History returns the samples after a time; the zero time: all.
func (c *Client) History(ctx context.Context, since time.Time) (History, error) {
	query := url.Values{}
	if !since.IsZero() {
		query.Set("since", since.Format(time.RFC3339Nano))
	}
	return get[History](ctx, c, PathHistory, query)
}
