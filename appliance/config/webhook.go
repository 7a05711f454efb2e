package config

import hook "bellwether/media/webcall/webhook"

// checkWebhook quotes neither value: the URL may hold a secret, too.
func (w *WebCall) checkWebhook(problem func(key, what, write string)) {
	const generate = "the output of: echo whsec_$(openssl rand -base64 32)"
	if w.Webhook == "" {
		return
	}
	if _, err := webhook(w.Webhook); err != nil {
		problem("webhook", err.Error(), "write one such as https://crm.example.org/calls")
	}
	if w.WebhookSecret == "" {
		problem("webhook", "needs webcall.webhook_secret", "write there "+generate)
	} else if _, err := hook.ParseSecret(w.WebhookSecret); err != nil {
		problem("webhook_secret", err.Error(), "write "+generate)
	}
}
