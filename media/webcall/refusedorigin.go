package webcall

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/role"
)

// refusedOriginKept is how long the status names a site that has the widget and may not call.
const refusedOriginKept = time.Hour

// originLog bounds what strangers can log and report.
var originLog = rate.Sometimes{First: 1, Interval: time.Minute}

// refusedOrigin is the last such site.
type refusedOrigin struct {
	origin string
	at     time.Time
}

// reportOrigin tells the log and a proxy, since a balancer has no status.
func (s site) reportOrigin(origin string) {
	s.log.Warn("a page has the widget, and may not call", "reason", refuseOrigin(origin).reason)
	if proxies := served(s.state()); len(proxies) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), availabilityWait)
		defer cancel()
		_, _ = role.AskOnce(ctx, s.query.To(proxies[0].ID), OriginQuery, origin) // the next page view tells it again
	}
}

func (g *group) noteOrigin(origin string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refusal = refusedOrigin{origin, time.Now()}
}

// refusedOrigin returns api.WebProxy.RefusedOrigin.
func (g *group) refusedOrigin() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.refusal.at) > refusedOriginKept || g.node.cfg().allowedOrigin(g.refusal.origin, "") {
		return ""
	}
	return g.refusal.origin
}
