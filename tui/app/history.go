package app

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// followHistory asks the node for its new samples each second, until ctx ends. They reach the
// screens with the next status, so that a second costs one picture; only the first ones wake the UI.
func (f *feed) followHistory(ctx context.Context) {
	var samples []api.Sample
	for ctx.Err() == nil {
		var since time.Time
		if n := len(samples); n > 0 {
			since = samples[n-1].Time
		}
		timeout, cancel := context.WithTimeout(ctx, answerIn)
		h, err := f.client.History(timeout, since)
		cancel()
		if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Code == api.Unsupported {
			return // it keeps no history
		}
		if err == nil && len(h.Samples) > 0 {
			samples = slices.Concat(samples, h.Samples)
			samples = samples[max(0, len(samples)-api.HistoryLength):]
			f.store(since.IsZero(), func(n *newsMsg) { n.History = samples })
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// loads are the last loads of each worker.
func loads(history []api.Sample) map[string][]float64 {
	out := map[string][]float64{}
	for _, s := range history[max(0, len(history)-view.History):] {
		for id, load := range s.Loads {
			out[id] = append(out[id], load)
		}
	}
	return out
}
