package pn

import (
	"context"
	"time"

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

func (p *PN) refuseCalls() {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	p.halves.leaving = true
}

// releaseCarried applies an order to the calls over this PN's trunks, to those that it relays, also
// as a hub, and to the unanswered ones of its callers.
func (p *PN) releaseCarried(ctx context.Context, order release.Order) release.Result {
	q := hangUp{Order: order, CallIDs: p.alg.CallIDs()}
	for _, t := range p.state().Trunks() {
		order.Trunk = t.Name
		r, _ := p.ReleaseTrunkCalls(release.Query{Order: order}) // fails only when the PN stops
		q.Done.Add(r)
	}
	p.sipMu.Lock()
	for h := range p.halves.all() {
		if h.invite != nil && h.Side == callerSide {
			q.CallIDs = append(q.CallIDs, h.CallID)
		}
	}
	p.sipMu.Unlock()
	if len(q.CallIDs) == 0 {
		return q.Done
	}
	sum, _ := p.hangUpEverywhere(ctx, q) // the PN of either party will do
	return sum
}

// closeCalls releases calls, ends the records of the others after a last probe, and hands all records over.
func (p *PN) closeCalls() error {
	released := p.releaseCarried(p.ctx, leaveOrder)
	p.wg.Go(p.releaseLatecomers)
	p.post(func() {
		for _, h := range p.halves.answered {
			if h.Side == callerSide {
				p.probeCall(h)
			}
		}
	})
	if open, _ := p.cdrs.count(); open+len(released.Ended) > 0 {
		sleep(p.ctx, leaveGrace)
	}
	if p.cdrs.expire(time.Now(), 0); p.calls == nil {
		return p.handOverRecords(p.ctx)
	}
	ctx, cancel := context.WithTimeout(p.ctx, lastDeliveryTimeout)
	defer cancel()
	return p.awaitDelivery(ctx)
}

// releaseLatecomers ends the calls that other PNs send here until it has left.
func (p *PN) releaseLatecomers() {
	for sleep(p.ctx, 200*time.Millisecond) {
		p.releaseCarried(p.ctx, leaveOrder)
	}
}
