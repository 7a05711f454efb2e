package monitor

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

// WebProxies returns the web-call proxies that answer.
func (mon *Monitor) WebProxies(ctx context.Context, ask role.Asker[role.None, api.WebCallStatus]) []api.WebProxy {
	return queryProxies(ctx, mon.cfg.Controller.State(), mon.cfg.Hub.Query, ask, adminquery.WebProxy, role.None{}).Proxies
}

var (
	descWebhookPending   = proxyDesc("bellwether_webcall_webhook_pending", "Events that a web-call proxy has yet to deliver to the webhook.")
	descWebhookDelay     = proxyDesc("bellwether_webcall_webhook_delay_seconds", "Age of a web-call proxy's oldest pending event; 0 without any.")
	descWebhookDelivered = proxyDesc("bellwether_webcall_webhook_delivered_total", "Events that the webhook accepted.")
	descWebhookFailed    = proxyDesc("bellwether_webcall_webhook_failed_total", "Requests to the webhook that failed.")
	descWebhookDropped   = proxyDesc("bellwether_webcall_webhook_dropped_total", "Events that were given up: too old, or the queue was full.")
)

func collectWebhook(s api.WebhookStatus, gauge func(*prometheus.Desc, float64), counter func(*prometheus.Desc, uint64)) {
	if s.Host != "" {
		gauge(descWebhookPending, float64(s.Pending))
		gauge(descWebhookDelay, float64(s.DelaySeconds))
		counter(descWebhookDelivered, s.Delivered)
		counter(descWebhookFailed, s.Failed)
		counter(descWebhookDropped, s.Dropped)
	}
}
