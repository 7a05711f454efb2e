package trunkstatus

import (
	"context"
	"slices"
	"time"
)

const (
	// SlowAnswer is how long after SilentAfter a server's answer is still worth waiting for.
	SlowAnswer = 3 * time.Second

	askEvery = 50 * time.Millisecond
	// leeway is for a probe to leave, and for its result to be reported.
	leeway = 300 * time.Millisecond
)

// Probe has one trunk or All probed, and returns the report that has the results. A trunk that
// is up and falls silent gets the time of patience to answer late. The report is empty if ask fails.
func Probe(ctx context.Context, ask func(context.Context, Query) (Report, error), name string, patience time.Duration) Report {
	open := func(t Trunk) bool {
		return (name == All || name == t.Name) && (t.Awaited || patience > 0 && t.Silent && t.State == Up)
	}
	end := time.Now().Add(SilentAfter + leeway + patience)
	for q := (Query{Probe: name}); ; q.Probe = "" {
		report, _ := ask(ctx, q)
		if !slices.ContainsFunc(report.Trunks, open) || time.Now().After(end) {
			return report
		}
		select {
		case <-ctx.Done():
			return report
		case <-time.After(askEvery):
		}
	}
}
