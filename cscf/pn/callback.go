package pn

import (
	"context"

	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/ha/chord"
)

// Every PN keeps the callbacks of all emergency calls: the provider may deliver one to another
// trunk than the emergency call took. A PN that is cut off misses those of the others.

const (
	putCallbackService  = "put callback"  // a trunkstatus.Callback
	endCallbacksService = "end callbacks" // their numbers
)

func (p *PN) handleCallbacks() {
	handleAll(p, putCallbackService, func(cb trunkstatus.Callback) (bool, error) {
		p.trunks.PutCallback(cb)
		return true, nil
	})
	handleAll(p, endCallbacksService, func(numbers []string) (bool, error) {
		p.trunks.Report(trunkstatus.Query{EndCallbacks: numbers})
		return true, nil
	})
}

// shareCallback is that of ibcf.Site.
func (p *PN) shareCallback(cb trunkstatus.Callback) {
	go askAll(p.ctx, p, putCallbackService, cb, func(chord.Peer, bool) {})
}

func (p *PN) endCallbacks(ctx context.Context, numbers []string) {
	askAll(ctx, p, endCallbacksService, numbers, func(chord.Peer, bool) {})
}
