package calls

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// Each PN knows the calls of its own phones, so those of a user's other phones have to be asked for.

const (
	busyService = "busy"
	// busyTimeout is how long a call waits for a PN, whose phones then count as idle.
	busyTimeout = time.Second
)

// BusyQuery asks whether a user has dialled a call, or answered one with another Call-ID.
type BusyQuery struct {
	User   string `cbor:"1,keyasint"`
	CallID string `cbor:"2,keyasint"`
}

func (cs *Calls) AskBusy(pns []chord.Peer, q BusyQuery) bool {
	ctx, cancel := context.WithTimeout(cs.ctx, busyTimeout)
	defer cancel()
	var busy atomic.Bool
	var wg sync.WaitGroup
	for _, pn := range pns {
		wg.Go(func() {
			if there, _ := peers.AskOne[bool](ctx, cs.peers, pn, busyService, q); there {
				busy.Store(true)
			}
		})
	}
	wg.Wait()
	return busy.Load()
}

func (cs *Calls) answerBusy(q BusyQuery) (bool, error) {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	return cs.InOtherCall(q), nil
}

func (cs *Calls) InOtherCall(q BusyQuery) bool {
	return slices.ContainsFunc(cs.halves.byUser[q.User], func(h *Half) bool {
		return !h.gone() && (h.Side == CallerSide || h.State == confirmed && h.CallID != q.CallID)
	})
}
