package backend

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// noteWebhooks tells a removal which proxies have pending events. One that serves and does not answer may.
func (s *Backend) noteWebhooks(ctx context.Context, v *plan.View, r api.PlanRequest) {
	if r.Kind != api.NodeRemove && r.Kind != api.WorkerRemove {
		return
	}
	v.WebhookPending = map[string]bool{}
	for g := range v.State.Groups() {
		v.WebhookPending[g.Home] = g.Kind == state.WebCall && g.Serving != ""
	}
	for _, p := range s.cfg.Monitor.WebProxies(ctx, role.Ask) {
		v.WebhookPending[p.Worker] = p.Webhook.Pending+p.Mail.Pending > 0
	}
}
