package calls

import (
	"cmp"
	"context"
	"slices"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/sipmsg"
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
func (h *Half) gone() bool { return h.Missed >= maxMissed }

// result takes the status of a probe. A 500 for its old CSeq shows as well as a 200 that the phone is there.
func (h *Half) result(status int) {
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

func (cs *Calls) answerEnding(dialog []byte) (ending, error) {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	e := cs.halves.endings.byDialog[string(dialog)]
	if h := cs.halves.answered[halfKey{string(dialog), CalleeSide}]; h != nil && !h.alive.IsZero() {
		e = ending{At: h.alive, Up: true}
	}
	e.Ago = time.Since(e.At)
	return e, nil
}

// sweepHalves runs until the PN is closed.
func (cs *Calls) sweepHalves() {
	for cadence.Sleep(cs.ctx, sweepInterval) {
		cs.cfg.Post(func() {
			cs.repeatByes()
			for invite, in := range cs.halves.pending {
				if in.Request.Finished() { // without a response
					cs.inviteEnded(invite)
				}
			}
			for _, h := range cs.halves.answered {
				if time.Since(h.Heard) > callTimeout {
					cs.RemoveHalf(h)
				} else if time.Since(h.probed) >= probeInterval {
					cs.probeCall(h)
				}
			}
		})
	}
}

func (cs *Calls) probeCall(h *Half) {
	h.probed = time.Now()
	if !cs.addressable(h) {
		cs.followRegistration(h)
		return
	}
	if far := flowtoken.Read(h.Dialogs[h.Side].Routes[1]).PN; far != cs.self && !cs.peers.Ring.IsDown(far) {
		id := h.key.dialog
		cs.wg.Go(func() { cs.askEnding(cs.ctx, far, id) })
	}
	if h.User == "" {
		return
	}
	h.Pending = true
	cs.storeHalf(h)
	// A proxy has no CSeq of its own, so the probe has the sender's first.
	cs.cfg.Send(h.request(h.Side.other(), "OPTIONS", [...]uint32{CalleeSide: h.FirstCSeq}[h.Side]), func(status int) {
		if cs.halves.answered[h.key] != h {
			return
		}
		h.result(status)
		if status == 481 {
			cs.endSessions(h)
		}
		cs.storeHalf(h)
		cs.lampChanged(h)
		if h.Side == CallerSide || cs.fromTrunk(h.key.dialog) {
			cs.Records.Queue.confirm(h.key.dialog, h.alive)
		}
	})
}

// endSessions frees the relay's ports of a call whose BYE this PN has missed.
func (cs *Calls) endSessions(h *Half) { cs.alg.MissedBye(h.request(CallerSide, "BYE", 0)) }

// fromTrunk reports whether a call has come from a trunk of this PN. Only its callee is probed.
func (cs *Calls) fromTrunk(dialog string) bool {
	h := cs.halves.answered[halfKey{dialog, CallerSide}]
	return h != nil && h.User == ""
}

// followRegistration stands in for a probe that cannot be routed: the phone has gone if its user has none here.
func (cs *Calls) followRegistration(h *Half) {
	if h.Missed++; h.User == "" || slices.ContainsFunc(cs.dir.KnownAccount(h.User).Contacts, cs.HoldsFlow) {
		h.Missed = 0
	}
	cs.storeHalf(h)
	cs.lampChanged(h)
}

func (cs *Calls) askEnding(ctx context.Context, far chord.Peer, dialog string) {
	e, err := peers.AskOne[ending](ctx, cs.peers, far, endingService, []byte(dialog))
	if err != nil {
		return
	}
	e.At = time.Now().Add(-e.Ago)
	cs.cfg.Post(func() {
		if e.By != "" {
			for _, h := range cs.halvesOf(dialog) {
				cs.endSessions(h)
			}
			cs.endCall(dialog, e)
		} else if e.Up && cs.fromTrunk(dialog) {
			cs.Records.Queue.confirm(dialog, e.At)
		}
	})
}

// addressable reports whether a half has a route set that admit takes. It comes from the callee.
func (cs *Calls) addressable(h *Half) bool {
	scope := flowtoken.ScopeOf(h.request(CallerSide, "BYE", 0))
	forged := func(entry string) bool {
		_, ok := cs.sealer.Presented(scope, entry)
		return !ok
	}
	routes := h.Dialogs[h.Side].Routes // those of a cluster may follow the PNs'
	return len(routes) >= 2 && !slices.ContainsFunc(routes[:2], forged)
}

// request makes a request in the name of a party.
func (h *Half) request(sender side, method string, cseq uint32) *sipmsg.Message {
	d := h.Dialogs[sender]
	d.Target = cmp.Or(d.Target, "sip:unknown.invalid")
	m := d.NewRequest(method, cseq, "")
	m.Remove(sipmsg.Contact)
	m.SetBody("", nil)
	return m
}
