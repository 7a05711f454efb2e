package pn

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// Every PN keeps the callbacks of all emergency calls: the provider may deliver one to another
// trunk than the emergency call took. A PN that is cut off gets those of the others at the heal.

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
	lasts := func() bool {
		return slices.ContainsFunc(ts.Report(trunkstatus.Query{}).Callbacks, func(own trunkstatus.Callback) bool { return own.Key() == cb.Key() && own.Until.Equal(cb.Until) })
	}
	share := func() (done bool) {
		whole := ts.dir.ReachesAll()
		return len(peers.AskAll(ts.ctx, ts.peers, putCallbackService, cb, func(chord.Peer, bool) {})) == 0 && whole
	}
	go func() {
		for done := share(); !done && cadence.Sleep(ts.ctx, shareRetry) && lasts(); {
			done = share()
		}
	}()
}

func (ts *Trunks) endCallbacks(ctx context.Context, numbers []string) {
	peers.AskAll(ctx, ts.peers, endCallbacksService, numbers, func(chord.Peer, bool) {})
}

// shareRetry is how often a callback is offered while a PN is missing.
const shareRetry = 10 * time.Second
