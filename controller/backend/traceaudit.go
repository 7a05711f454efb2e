package backend

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
)

const (
	// traceAuditEvery keeps a screen, which asks each second, from filling the audit log.
	traceAuditEvery = 10 * time.Minute
	maxTraceReaders = 1000
)

// traceReaders remembers who has read which trace. The zero value is ready.
type traceReaders struct {
	mu      sync.Mutex
	audited map[[2]string]time.Time
}

// due reports whether a reading needs an entry in the audit log.
func (r *traceReaders) due(who, target string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.audited, func(_ [2]string, at time.Time) bool { return now.Sub(at) >= traceAuditEvery })
	key := [2]string{who, target}
	if _, audited := r.audited[key]; audited {
		return false
	}
	if r.audited == nil || len(r.audited) >= maxTraceReaders {
		r.audited = map[[2]string]time.Time{}
	}
	r.audited[key] = now
	return true
}

// auditTrace records the reading of a trace that shows instant messages.
func (s *Backend) auditTrace(ctx context.Context, q api.TraceQuery, t api.Trace) {
	private := slices.ContainsFunc(t.Messages, func(m api.TraceMessage) bool { return strings.HasPrefix(m.Raw, "MESSAGE ") })
	if target := cmp.Or(q.CallID, q.User); private && s.traceReaders.due(s.Caller(ctx), target, time.Now()) {
		s.Record(ctx, "call trace", target, "with the text of instant messages")
	}
}
