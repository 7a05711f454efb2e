package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"bellwether/controller/api"
)

// HistorySource has the rates and incidents of the past.
type HistorySource interface {
	// History returns the samples after a time; the zero time: all.
	History(ctx context.Context, since time.Time) (api.History, error)
	// Archive returns the archive of one of api.ArchiveSpans.
	Archive(ctx context.Context, span string) (api.Archive, error)
	// Incidents lists the incidents, the newest first.
	Incidents(ctx context.Context) ([]api.Incident, error)
}

var errHistory = RingLacks("history of rates or incidents", "use the metrics of the PNs")

func historyRoutes(src HistorySource) []Route {
	return []Route{{
		ID: "getHistory", Method: "GET", Path: api.PathHistory, Role: api.Viewer,
		Summary:     "Get rates and loads, one sample a second",
		Description: fmt.Sprintf("A node keeps %d samples, in memory.", api.HistoryLength),
		Params:      []Param{instant("since", "Only later samples.")}, Response: api.History{},
		answer: func(r *http.Request) (any, error) {
			since, err := timed(r, "since")
			if err != nil {
				return nil, err
			}
			history, err := src.History(r.Context(), since)
			history.Samples = notNil(history.Samples)
			return history, err
		},
	}, {
		ID: "getArchive", Method: "GET", Path: api.PathArchive, Role: api.Viewer,
		Summary: "Get the rates of the last hour, day or week",
		Params:  []Param{oneOf("span", "How far to look back.", true, api.ArchiveSpans...)}, Response: api.Archive{},
		answer: func(r *http.Request) (any, error) { return archive(src, r) },
	}, {
		ID: "listIncidents", Method: "GET", Path: api.PathIncidents, Role: api.Viewer,
		Summary: "List the incidents, the newest first", Response: []api.Incident{},
		answer: func(r *http.Request) (any, error) { return listed(src.Incidents(r.Context())) },
	}}
}

func archive(src HistorySource, r *http.Request) (any, error) {
	span := r.URL.Query().Get("span")
	if !slices.Contains(api.ArchiveSpans, span) {
		return nil, api.Errorf(api.Invalid, "span is %.40q", span).Advise("write hour, day or week")
	}
	a, err := src.Archive(r.Context(), span)
	a.Steps = notNil(a.Steps)
	return a, err
}
