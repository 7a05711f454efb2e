package plan

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// pendingEvents names the webhook events that would go with a worker; "" if there are none.
// A drained proxy hands them to another one by itself.
func (m *maker) pendingEvents(w state.Worker) string {
	if !m.v.WebhookPending[w.ID] {
		return ""
	}
	return "the pending webhook events or e-mails of " + w.ID
}

// checkWebhook is part of a worker's removal.
func (m *maker) checkWebhook(w state.Worker, force bool) error {
	switch events := m.pendingEvents(w); {
	case events == "":
	case force:
		m.lose("%s", events)
	default:
		return api.Errorf(api.Conflict, "%s would be lost", events).Advise("wait until they are delivered, or another proxy has taken them").OrForce()
	}
	return nil
}

// waitForWebhook is part of a node's removal.
func (m *maker) waitForWebhook(n state.Node, force bool) {
	for _, w := range m.on(n.Name) {
		if m.checkWebhook(w, force) != nil {
			m.wait("%s must be delivered, move to another proxy, or be discarded with --force", m.pendingEvents(w))
		}
	}
}
