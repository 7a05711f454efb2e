package admin

import (
	"context"
	"net/http"
	"time"

	"bellwether/controller/api"
)

// AuditSource has the audit log.
type AuditSource interface {
	// Audit returns what was done since a time; the zero time: all that is kept.
	Audit(ctx context.Context, since time.Time) (api.AuditLog, error)
}

var errAudit = RingLacks("audit log", "see the logs of the PNs")

func auditRoutes(src AuditSource) []Route {
	return []Route{{
		ID: "getAudit", Method: "GET", Path: api.PathAudit, Role: api.Viewer,
		Summary: "Get the audit log, the oldest entry first",
		Params:  []Param{instant("since", "Only entries from this time on.")}, Response: api.AuditLog{},
		answer: func(r *http.Request) (any, error) {
			since, err := timed(r, "since")
			if err != nil {
				return nil, err
			}
			log, err := src.Audit(r.Context(), since)
			log.Entries = notNil(log.Entries)
			return log, err
		},
	}}
}
