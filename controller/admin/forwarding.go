package admin

import (
	"context"

	"bellwether/controller/api"
)

// forwardingTexts returns the warnings that an import of a subscriber's password would give about its forwardings.
func (h *handler) forwardingTexts(ctx context.Context, s api.NewSubscriber) []string {
	if !s.HasPassword() {
		return nil
	}
	row := api.SubscriberUpdate{NewSubscriber: api.NewSubscriber{IMPI: s.IMPI, Realm: s.Realm, HA1: s.HA1, ShortHA1: s.ShortHA1}}
	result, _ := h.src.MergeSubscribers(ctx, []api.SubscriberUpdate{row}, true, func(api.MergeProgress) {}) // the change itself reports any fault
	return result.Warnings.Of(api.OutsideForwarding)
}
