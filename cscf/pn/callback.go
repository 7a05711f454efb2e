package pn

import (
	"context"

	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// Every PN keeps the callbacks of all emergency calls: the provider may deliver one to another
// trunk than the emergency call took. A PN that is cut off misses those of the others.

const (
	putCallbackService  = "put callback"  // a trunkstatus.Callback
	endCallbacksService = "end callbacks" // their numbers
)

func (ts *Trunks) handleCallbacks() {
	peers.HandleAll(ts.peers, putCallbackService, func(cb trunkstatus.Callback) (bool, error) {
		ts.PutCallback(cb)
		return true, nil
	})
	peers.HandleAll(ts.peers, endCallbacksService, func(numbers []string) (bool, error) {
		ts.Report(trunkstatus.Query{EndCallbacks: numbers})
		return true, nil
	})
}

// shareCallback is that of ibcf.Site.
func (ts *Trunks) shareCallback(cb trunkstatus.Callback) {
	go peers.AskAll(ts.ctx, ts.peers, putCallbackService, cb, func(chord.Peer, bool) {})
}

func (ts *Trunks) endCallbacks(ctx context.Context, numbers []string) {
	peers.AskAll(ctx, ts.peers, endCallbacksService, numbers, func(chord.Peer, bool) {})
}
