package calls

import (
	"context"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/service/release"
)

// A PN that leaves releases the calls that cannot go on without it. The others keep their audio, but
// their BYE will not come here, so their records end.

const (
	// leaveGrace is for the last BYEs and probes, each of which is sent three times in it.
	leaveGrace = 2 * time.Second
	// lastDeliveryTimeout is how long a leave waits for a cluster to take the last call records.
	lastDeliveryTimeout = 5 * time.Second
)

var leaveOrder = release.Order{Cause: release.PNLeft, Emergency: true}

func (cs *Calls) RefuseCalls() {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	cs.halves.leaving = true
}

// ReleaseCarried applies an order to the calls over this PN's trunks, to those that it relays, also
// as a hub, and to the unanswered ones of its callers.
func (cs *Calls) ReleaseCarried(ctx context.Context, order release.Order) release.Result {
	q := hangUp{Order: order, CallIDs: cs.alg.CallIDs()}
	for _, t := range cs.dir.State().Trunks() {
		order.Trunk = t.Name
		r, _ := cs.cfg.ReleaseTrunkCalls(release.Query{Order: order}) // fails only when the PN stops
		q.Done.Add(r)
	}
	cs.sipMu.Lock()
	for h := range cs.halves.all() {
		if h.Invite != nil && h.Side == CallerSide {
			q.CallIDs = append(q.CallIDs, h.CallID)
		}
	}
	cs.sipMu.Unlock()
	if len(q.CallIDs) == 0 {
		return q.Done
	}
	sum, _ := cs.hangUpEverywhere(ctx, q) // the PN of either party will do
	return sum
}

// CloseCalls releases calls, ends the records of the others after a last probe, and hands all records over.
func (cs *Calls) CloseCalls() error {
	released := cs.ReleaseCarried(cs.ctx, leaveOrder)
	cs.wg.Go(cs.releaseLatecomers)
	cs.cfg.Post(func() {
		for _, h := range cs.halves.answered {
			if h.Side == CallerSide {
				cs.probeCall(h)
			}
		}
	})
	if open, _ := cs.Records.Queue.Count(); open+len(released.Ended) > 0 {
		cadence.Sleep(cs.ctx, leaveGrace)
	}
	if cs.Records.Queue.expire(time.Now(), 0); cs.Records.replicator != nil {
		return cs.Records.HandOverRecords(cs.ctx)
	}
	ctx, cancel := context.WithTimeout(cs.ctx, lastDeliveryTimeout)
	defer cancel()
	return cs.Records.awaitDelivery(ctx)
}

// releaseLatecomers ends the calls that other PNs send here until it has left.
func (cs *Calls) releaseLatecomers() {
	for cadence.Sleep(cs.ctx, 200*time.Millisecond) {
		cs.ReleaseCarried(cs.ctx, leaveOrder)
	}
}

// Leaving reports whether no call may begin here. The SIP lock is held.
func (cs *Calls) Leaving() bool { return cs.halves.leaving }
