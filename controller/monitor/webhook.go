package monitor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

const webhookInterval = 2 * time.Second

// webhooks has what each web-call proxy last said of its webhook, so that an alarm outlasts a failover.
type webhooks struct{ byWorker sync.Map }

func (w *webhooks) note(proxies []api.WebProxy) {
	for _, p := range proxies {
		w.byWorker.Store(p.Worker, p.Webhook)
	}
}

func (w *webhooks) alarms(st *state.State) (out []api.Alarm) {
	for id, value := range w.byWorker.Range {
		if worker, exists := st.Worker(id.(string)); !exists {
			w.byWorker.Delete(id)
		} else if s := value.(api.WebhookStatus); s.Late() {
			out = append(out, alarm.WebhookFailing.Alarm(worker.ID, worker.Node,
				fmt.Sprintf("the webhook at %s is %s; pending events of proxy %s: %d", s.Host, s.State(), worker.ID, s.Pending)))
		}
	}
	return out
}

// WebProxies returns the web-call proxies that answer.
func (mon *Monitor) WebProxies(ctx context.Context) []api.WebProxy {
	return queryProxies(ctx, mon.cfg.Controller.State(), mon.cfg.Hub.Query, api.WebCallBriefQuery).Proxies
}

func (mon *Monitor) pollWebhooks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(webhookInterval):
			mon.webhooks.note(mon.WebProxies(ctx))
		}
	}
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
