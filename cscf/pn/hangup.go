package pn

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

const hangUpService = "hangup"

// hangUp is an order for the IBCF, or else for the halves of one side. Its CBOR keys are on the wire.
type hangUp struct {
	Order release.Order  `cbor:"1,keyasint"`
	IBCF  bool           `cbor:"2,keyasint,omitzero"`
	Side  side           `cbor:"3,keyasint"`
	Done  release.Result `cbor:"4,keyasint"` // by the orders before it
	// CallIDs selects further calls, but none at the IBCF.
	CallIDs []string `cbor:"5,keyasint,omitempty"`
}

// HangUp is that of admin.Source. A call is ended by the IBCF of its trunk, or else by the caller's
// PN, or else by the callee's. The IBCF would try the next route of a call that a PN cancels.
func (p *PN) HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error) {
	order := release.Order{CallID: release.Listed(h.CallID), Trunk: h.Trunk, Cause: release.Operator, Emergency: h.Force}
	if h.User != "" {
		var err error
		if order.IMPI, err = p.namedUser(h.User); err != nil {
			return api.HangUpResult{}, err
		}
	}
	if _, ok := p.state().Trunk(h.Trunk); !ok && h.Trunk != "" {
		return api.HangUpResult{}, api.Errorf(api.NotFound, "there is no trunk %.64q", h.Trunk).Advise("see 'bellwether trunk list'")
	}
	sum, silent := p.hangUpEverywhere(context.WithoutCancel(ctx), hangUp{Order: order, IBCF: len(p.state().Trunks()) > 0})
	return api.HangUpResult{Ended: append([]string{}, sum.Ended...), Emergency: append([]string{}, sum.Emergency...)},
		callreport.HangUpError(order, sum, silent)
}

// hangUpEverywhere gives an order to the IBCFs if it is for them, and then to the halves of each side.
func (p *PN) hangUpEverywhere(ctx context.Context, q hangUp) (sum release.Result, silent string) {
	sum.Add(q.Done)
	ask := func() {
		q.Done = sum
		if failed := askAll(ctx, p, hangUpService, q, func(_ chord.Peer, r release.Result) { sum.Add(r) }); len(failed) > 0 {
			silent = "PN " + string(failed[0])
		}
	}
	if q.IBCF {
		ask()
	}
	for _, s := range []side{callerSide, calleeSide} {
		q.IBCF, q.Side = false, s
		ask()
	}
	sum.Compact()
	return sum, silent
}

// namedUser returns the user whom an operator means.
func (p *PN) namedUser(name string) (string, error) {
	aor, err := p.aorOf(name)
	if err != nil {
		return "", api.Errorf(api.Invalid, "%v", err)
	}
	return aor, nil
}

func (p *PN) answerHangUp(q hangUp) (r release.Result, _ error) {
	if q.IBCF && p.serving.Load() {
		return p.ReleaseTrunkCalls(release.Query{Order: q.Order})
	}
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	o := q.Order
	for _, h := range slices.Collect(p.halves.all()) {
		switch {
		case h.Side != q.Side || !o.Selects(h.CallID, []string{h.User}, h.Trunks) && !slices.Contains(q.CallIDs, h.CallID):
		case slices.Contains(q.Done.Emergency, h.CallID), h.invite == nil && slices.Contains(q.Done.Ended, h.CallID): // its BYEs are under way
		case h.Emergency && !o.Emergency:
			r.Emergency = append(r.Emergency, h.CallID)
		case h.invite == nil && !p.addressable(h):
			r.Kept = append(r.Kept, h.CallID)
		default:
			if r.Ended = append(r.Ended, h.CallID); !o.DryRun {
				p.release(h, o.Cause)
			}
		}
	}
	return r, nil
}

// release cancels a call, or sends both parties a BYE.
func (p *PN) release(h *half, cause string) {
	p.cfg.Log.Info("end a call", "call", h.CallID, "cause", cause)
	if h.invite != nil {
		h.invite.Cancel(cause)
		return
	}
	if h.gone() {
		p.cdrs.bye(h.key.dialog, noBye)
	}
	p.endCall(h.key.dialog, ending{At: time.Now(), By: cdr.Network, Reason: cause})
	for sender, d := range h.Dialogs {
		bye := h.request(side(sender), "BYE", release.ByeCSeq(d.CSeq))
		bye.Add(sipmsg.ReasonHeader, cause)
		p.sendInCall(bye, func(int) {})
	}
}

// endCallsOfRemoved ends the calls that a subscriber has here when its copy loses the password, or
// gets another holder. Emergency calls go on.
func (p *PN) endCallsOfRemoved() {
	holders := map[string]uint64{}
	check := func(key string) {
		a := p.knownAccount(key)
		since, held := holders[key]
		if holders[key] = a.since; a.password == nil {
			delete(holders, key)
		}
		if held && (a.password == nil || a.since != since) {
			order := release.Order{IMPI: key, Cause: release.SubscriberRemoved}
			_, _ = p.answerHangUp(hangUp{Order: order, Side: callerSide}) // only the IBCF can fail
			_, _ = p.answerHangUp(hangUp{Order: order, Side: calleeSide})
		}
	}
	for _, key := range p.ring.Kept() {
		check(key)
	}
	p.WatchShared(check)
}
