package webcall

import "bellwether/media/webcall/webhook"

// openWebhook loads the group's pending events, and delivers them until the role stops.
func (g *group) openWebhook() {
	if to := g.node.cfg.Webhook; to != nil {
		g.webhook = webhook.Open(webhook.Config{Receiver: to, Group: g.env.Group.ID, Store: g.env.Store, Serving: g.env.Serving, Log: g.env.Log})
		go g.webhook.Run(g.ctx)
	}
}

// notify stores an event for the webhook, if there is one. It does not block. The store keeps the
// order of writes, so the event is safe once a record that is written after it is.
func (g *group) notify(e webhook.Event) {
	if g.webhook != nil {
		g.webhook.Add(e)
	}
}
