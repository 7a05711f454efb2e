package api

import "fmt"

// WebhookStatus is the delivery of one proxy's events to webcall.webhook.
type WebhookStatus struct {
	Host      string `json:"host"` // of the URL, whose other parts may be secret
	Pending   int    `json:"pending"`
	Delivered uint64 `json:"delivered"`
	Failed    uint64 `json:"failed"`  // attempts
	Dropped   uint64 `json:"dropped"` // events that were given up
	// DelaySeconds is the age of the oldest pending event.
	DelaySeconds int `json:"delay_seconds"`
	// Error is why the last attempt of a pending event failed.
	Error string `json:"error,omitempty"`
}

// webhookLate is the delay, in seconds, from which a webhook counts as down or slow.
const webhookLate = 10

// Late reports whether an event has waited so long that an operator should know.
func (w WebhookStatus) Late() bool { return w.DelaySeconds >= webhookLate }

// State says in a few words whether events arrive, or why not.
func (w WebhookStatus) State() string {
	switch {
	case w.Error != "":
		return "failing: " + w.Error
	case w.Late():
		return fmt.Sprintf("slow: %d s behind", w.DelaySeconds)
	case w.Delivered == 0:
		return "nothing delivered yet"
	}
	return "up"
}
