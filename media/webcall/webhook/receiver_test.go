package webhook

import (
	"testing"
	"time"
)

// The JavaScript library of Standard Webhooks made the expected signature.
func TestTheSignatureIsThatOfStandardWebhooks(t *testing.T) {
	key, err := ParseSecret("whsec_YmVsbHdldGhlciB3ZWJob29rIHRlc3Qga2V5")
	h := sign(key, "missed_1", time.Unix(1800000000, 0), []byte(`{"name":"Zoë"}`))
	if err != nil || h.Get("webhook-signature") != "v1,eA8sA7ndQi6kdyz1zLEGwAHXRr44UuBDZwlf6VAQSR8=" || h.Get("webhook-timestamp") != "1800000000" {
		t.Errorf("got %v, %v", h, err)
	}
}
