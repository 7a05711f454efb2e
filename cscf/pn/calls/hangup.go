package calls

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/cscf/pn/peers"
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
func (cs *Calls) HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error) {
	order := release.Order{CallID: release.Listed(h.CallID), Trunk: h.Trunk, Cause: release.Operator, Emergency: h.Force}
	if h.User != "" {
		var err error
		if order.IMPI, err = cs.dir.NamedUser(h.User); err != nil {
			return api.HangUpResult{}, err
		}
	}
	if _, ok := cs.dir.State().Trunk(h.Trunk); !ok && h.Trunk != "" {
		return api.HangUpResult{}, api.Errorf(api.NotFound, "there is no trunk %.64q", h.Trunk).Advise("see 'bellwether trunk list'")
	}
	sum, silent := cs.hangUpEverywhere(context.WithoutCancel(ctx), hangUp{Order: order, IBCF: len(cs.dir.State().Trunks()) > 0})
	return api.HangUpResult{Ended: append([]string{}, sum.Ended...), Emergency: append([]string{}, sum.Emergency...)},
		callreport.HangUpError(order, sum, silent)
}

// hangUpEverywhere gives an order to the IBCFs if it is for them, and then to the halves of each side.
func (cs *Calls) hangUpEverywhere(ctx context.Context, q hangUp) (sum release.Result, silent string) {
	sum.Add(q.Done)
	ask := func() {
		q.Done = sum
		if failed := peers.AskAll(ctx, cs.peers, hangUpService, q, func(_ chord.Peer, r release.Result) { sum.Add(r) }); len(failed) > 0 {
			silent = "PN " + string(failed[0])
		}
	}
	if q.IBCF {
		ask()
	}
	for _, s := range []side{CallerSide, CalleeSide} {
		q.IBCF, q.Side = false, s
		ask()
	}
	sum.Compact()
	return sum, silent
}

func (cs *Calls) answerHangUp(q hangUp) (r release.Result, _ error) {
	if q.IBCF && cs.peers.Serving.Load() {
		q.Order.IMPI = strings.TrimPrefix(q.Order.IMPI, "sip:") // the halves know a user by the identity
		return cs.cfg.ReleaseTrunkCalls(release.Query{Order: q.Order})
	}
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	o := q.Order
	for _, h := range slices.Collect(cs.halves.all()) {
		switch {
		case h.Side != q.Side || !o.Selects(h.CallID, []string{h.User}, h.Trunks) && !slices.Contains(q.CallIDs, h.CallID):
		case slices.Contains(q.Done.Emergency, h.CallID), h.Invite == nil && slices.Contains(q.Done.Ended, h.CallID): // its BYEs are under way
		case h.Emergency && !o.Emergency:
			r.Emergency = append(r.Emergency, h.CallID)
		case h.Invite == nil && !cs.addressable(h):
			r.Kept = append(r.Kept, h.CallID)
		default:
			if r.Ended = append(r.Ended, h.CallID); !o.DryRun {
				cs.release(h, o.Cause)
			}
		}
	}
	return r, nil
}

// release cancels a call, or sends both parties a BYE.
func (cs *Calls) release(h *Half, cause string) {
	cs.cfg.Log.Info("end a call", "call", h.CallID, "cause", cause)
	if h.Invite != nil {
		h.Invite.Cancel(cause)
		return
	}
	if h.gone() {
		cs.Records.Queue.bye(h.key.dialog, noBye)
	}
	cs.endCall(h.key.dialog, ending{At: time.Now(), By: cdr.Network, Reason: cause})
	for sender, d := range h.Dialogs {
		bye := h.request(side(sender), "BYE", release.ByeCSeq(d.CSeq))
		bye.Add(sipmsg.ReasonHeader, cause)
		cs.cfg.Send(bye, func(int) {})
	}
}
