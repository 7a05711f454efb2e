package pn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
	"bellwether/media/relay/session"
)

// A BYE may never come, or pass a PN by while that is down. So a PN asks its phone, with an OPTIONS
// in the dialog, and the other party's PN. It cannot tell whether audio flows, and so cuts no call
// for a phone's silence: that hides the half, and leaves the record open for a BYE.

const (
	sweepInterval = 2 * time.Second
	probeInterval = time.Minute
	maxMissed     = 2 // probes in a row
	maxEndings    = 10_000
	endingService = "ending"
)

// gone reports whether the phone has left the call, as it seems.
func (h *half) gone() bool { return h.Missed >= maxMissed }

// result takes the status of a probe. A 500 for its old CSeq shows as well as a 200 that the phone is there.
func (h *half) result(status int) {
	switch h.Pending = false; status {
	case 481:
		h.Missed = maxMissed
	case 408, 480:
		h.Missed++
	case 503, 504: // of a PN
	default:
		h.Missed, h.alive = 0, time.Now()
	}
}

// ending is how an answered call has ended. Its CBOR keys are on the wire.
type ending struct {
	At     time.Time     `cbor:"-"`
	Ago    time.Duration `cbor:"1,keyasint"` // in place of At, since clocks differ
	By     string        `cbor:"2,keyasint"` // as in cdr.Record; "": it is not known to have ended
	Reason string        `cbor:"3,keyasint,omitzero"`
	Up     bool          `cbor:"4,keyasint,omitzero"` // without By: the callee has answered a probe at that time

	audio session.Summary
}

// endings are the last ones of calls whose other half is elsewhere.
type endings struct {
	byDialog map[string]ending
	order    []string
}

func (es *endings) add(dialog string, e ending) {
	if es.byDialog == nil {
		es.byDialog = map[string]ending{}
	}
	if len(es.order) == maxEndings {
		delete(es.byDialog, es.order[0])
		es.order = es.order[1:]
	}
	es.byDialog[dialog], es.order = e, append(es.order, dialog)
}

func (p *PN) answerEnding(dialog []byte) (ending, error) {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	e := p.halves.endings.byDialog[string(dialog)]
	if h := p.halves.answered[halfKey{string(dialog), calleeSide}]; h != nil && !h.alive.IsZero() {
		e = ending{At: h.alive, Up: true}
	}
	e.Ago = time.Since(e.At)
	return e, nil
}

// sweepHalves runs until the PN is closed.
func (p *PN) sweepHalves() {
	for sleep(p.ctx, sweepInterval) {
		p.post(func() {
			for invite, j := range p.halves.pending {
				if j.r.Finished() { // without a response
					p.inviteEnded(invite)
				}
			}
			for _, h := range p.halves.answered {
				if time.Since(h.Heard) > callTimeout {
					p.removeHalf(h)
				} else if time.Since(h.probed) >= probeInterval {
					p.probeCall(h)
				}
			}
		})
	}
}

func (p *PN) probeCall(h *half) {
	h.probed = time.Now()
	if !p.addressable(h) {
		p.followRegistration(h)
		return
	}
	if far := readToken(h.Dialogs[h.Side].Routes[1]).PN; far != p.self && !p.ring.IsDown(far) {
		id := h.key.dialog
		p.wg.Go(func() { p.askEnding(p.ctx, far, id) })
	}
	if h.User == "" {
		return
	}
	h.Pending = true
	p.storeHalf(h)
	// A proxy has no CSeq of its own, so the probe has the sender's first.
	p.sendInCall(h.request(h.Side.other(), "OPTIONS", [...]uint32{calleeSide: h.FirstCSeq}[h.Side]), func(status int) {
		if p.halves.answered[h.key] != h {
			return
		}
		h.result(status)
		if status == 481 {
			p.endSessions(h)
		}
		p.storeHalf(h)
		p.lampChanged(h)
		if h.Side == callerSide || p.fromTrunk(h.key.dialog) {
			p.cdrs.confirm(h.key.dialog, h.alive)
		}
	})
}

// endSessions frees the relay's ports of a call whose BYE this PN has missed.
func (p *PN) endSessions(h *half) { p.alg.MissedBye(h.request(callerSide, "BYE", 0)) }

// fromTrunk reports whether a call has come from a trunk of this PN. Only its callee is probed.
func (p *PN) fromTrunk(dialog string) bool {
	h := p.halves.answered[halfKey{dialog, callerSide}]
	return h != nil && h.User == ""
}

// followRegistration stands in for a probe that cannot be routed: the phone has gone if its user has none here.
func (p *PN) followRegistration(h *half) {
	if h.Missed++; h.User == "" || slices.ContainsFunc(p.knownAccount(h.User).contacts, p.holdsFlow) {
		h.Missed = 0
	}
	p.storeHalf(h)
	p.lampChanged(h)
}

func (p *PN) askEnding(ctx context.Context, far chord.Peer, dialog string) {
	e, err := askOne[ending](ctx, p, far, endingService, []byte(dialog))
	if err != nil {
		return
	}
	e.At = time.Now().Add(-e.Ago)
	p.post(func() {
		if e.By != "" {
			for _, h := range p.halvesOf(dialog) {
				p.endSessions(h)
			}
			p.endCall(dialog, e)
		} else if e.Up && p.fromTrunk(dialog) {
			p.cdrs.confirm(dialog, e.At)
		}
	})
}

// addressable reports whether a half has a route set that admit takes. It comes from the callee.
func (p *PN) addressable(h *half) bool {
	scope := scopeOf(h.request(callerSide, "BYE", 0))
	forged := func(entry string) bool {
		_, ok := p.presented(scope, entry)
		return !ok
	}
	routes := h.Dialogs[h.Side].Routes // those of a cluster may follow the PNs'
	return len(routes) >= 2 && !slices.ContainsFunc(routes[:2], forged)
}

// request makes a request in the name of a party.
func (h *half) request(sender side, method string, cseq uint32) *sipmsg.Message {
	d := h.Dialogs[sender]
	d.Target = cmp.Or(d.Target, "sip:unknown.invalid")
	m := d.NewRequest(method, cseq, "")
	m.Remove(sipmsg.Contact)
	m.SetBody("", nil)
	return m
}

// sendInCall has a request enter the PN as those of its media server do, and so routed like a party's own.
func (p *PN) sendInCall(m *sipmsg.Message, done func(status int)) {
	p.mediaLayer.Send(m, transaction.Peer{Flow: mediaFlow}, done)
}
