package pn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// Each PN knows the calls of its own phones, so those of a user's other phones have to be asked for.

const (
	busyService = "busy"
	// busyTimeout is how long a call waits for a PN, whose phones then count as idle.
	busyTimeout = time.Second
)

// busyQuery asks whether a user has dialled a call, or answered one with another Call-ID.
type busyQuery struct {
	User   string `cbor:"1,keyasint"`
	CallID string `cbor:"2,keyasint"`
}

// refusesSecondCall reports whether a request is a call that a user takes only while in no other.
func (p *PN) refusesSecondCall(j *job, m *sipmsg.Message, user string) bool {
	u, _ := p.state().MMTelOf(user)
	return u.NoCallWaiting && j.opensCall() && !p.callOf(m).AlwaysWaits(u)
}

// offerUnlessBusy is offered, or 486 if the user is in a call at the PN of any phone.
func (p *PN) offerUnlessBusy(j *job, m *sipmsg.Message, a account, phones [][]hop, s stage) {
	q := busyQuery{a.aor, clip(m.CallID())}
	var others []chord.Peer
	for _, h := range slices.Concat(phones...) {
		if at := h.flow.PN; at != p.self && !p.ring.IsDown(at) && !slices.Contains(others, at) {
			others = append(others, at)
		}
	}
	conclude := func(elsewhere bool) {
		switch {
		case j.r.Finished():
		case elsewhere || p.inOtherCall(q):
			p.refuse(j, 486)
		default:
			p.offered(j, m, a, phones, s)
		}
	}
	if len(others) == 0 {
		conclude(false)
		return
	}
	go func() {
		busy := p.askBusy(others, q)
		p.post(func() { conclude(busy) })
	}()
}

func (p *PN) askBusy(pns []chord.Peer, q busyQuery) bool {
	ctx, cancel := context.WithTimeout(p.ctx, busyTimeout)
	defer cancel()
	var busy atomic.Bool
	var wg sync.WaitGroup
	for _, pn := range pns {
		wg.Go(func() {
			if there, _ := askOne[bool](ctx, p, pn, busyService, q); there {
				busy.Store(true)
			}
		})
	}
	wg.Wait()
	return busy.Load()
}

func (p *PN) answerBusy(q busyQuery) (bool, error) {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	return p.inOtherCall(q), nil
}

func (p *PN) inOtherCall(q busyQuery) bool {
	return slices.ContainsFunc(p.halves.byUser[q.User], func(h *half) bool {
		return !h.gone() && (h.Side == callerSide || h.State == confirmed && h.CallID != q.CallID)
	})
}
