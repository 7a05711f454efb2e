package calls

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/ha/chord"
)

// The PN at which an INVITE with Replaces is authenticated asks all for the dialog. Each half of that
// has the flow of the party that stays, to which the INVITE then goes.

const (
	replaceService = "replace"
	cancelPoll     = 10 * time.Millisecond
)

func (cs *Calls) AskReplace(o replace.Order) (found replace.Finding) {
	ctx, decided := context.WithCancel(cs.ctx)
	defer decided()
	peers.AskAll(ctx, cs.peers, replaceService, o, func(_ chord.Peer, f replace.Finding) {
		if found = found.Or(f); found.Verdict.Final() {
			decided()
		}
	})
	return found
}

// answerReplace returns when a call that the order cancels has ended.
func (cs *Calls) answerReplace(o replace.Order) (replace.Finding, error) {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	f, h := cs.FindReplaced(o)
	if !o.Ends(f.Verdict) {
		return f, nil
	}
	invite := h.Invite
	if cs.release(h, release.Transferred); invite == nil {
		return f, nil
	}
	for end := time.Now().Add(replace.CancelTimeout); !invite.Finished() && time.Now().Before(end); {
		cs.sipMu.Unlock()
		time.Sleep(cancelPoll)
		cs.sipMu.Lock()
	}
	if h.Invite == nil && cs.halves.answered[h.key] == h { // the answer has crossed the CANCEL
		cs.release(h, release.Transferred)
	}
	return f, nil
}

// FindReplaced returns what the halves here say of an order, and notes a referral. sipMu is held.
func (cs *Calls) FindReplaced(o replace.Order) (found replace.Finding, by *Half) {
	id, now := o.Dialog, time.Now()
	for replaced, dialog := range [...]string{
		CallerSide: DialogID(id.CallID, id.FromTag, id.ToTag), CalleeSide: DialogID(id.CallID, id.ToTag, id.FromTag),
	} {
		halves := cs.halvesOf(dialog)
		if side(replaced) == CalleeSide { // the half of the party that is replaced knows best what it may see
			slices.Reverse(halves)
		}
		for _, h := range halves {
			if found = found.Or(h.judge(o, side(replaced), now)); found.Verdict != replace.Allowed {
				continue
			}
			if o.Refer {
				h.Referral = o.Referral(h.Referral, now)
				cs.storeHalf(h)
			}
			return found, h
		}
	}
	for _, in := range cs.halves.pending {
		for _, h := range in.Halves {
			if h == nil || h.Invite == nil || h.CallID != cdr.Clip(id.CallID) || in.Request.Finished() {
				continue
			}
			if found = found.Or(h.judgeEarly(o, now)); found.Verdict.Final() {
				return found, h
			}
		}
	}
	return found, nil
}

// judge returns what a confirmed half says of an order that replaces one side.
func (h *Half) judge(o replace.Order, replaced side, now time.Time) replace.Finding {
	d := h.Dialogs[replaced]
	if len(d.Routes) < 2 { // it was too large to keep
		return replace.Finding{Verdict: replace.Forbidden}
	}
	stays := flowtoken.Read(d.Routes[1])
	names := [2]replace.Names{}
	names[replaced], names[replaced.other()] = replace.Names{flowtoken.Read(d.Routes[0]).Name()}, replace.Names{stays.Name()}
	names[h.Side] = append(names[h.Side], h.User)
	f := replace.Finding{Verdict: o.Decide(replace.Dialog{Replaced: names[replaced], Peer: names[replaced.other()], Referral: h.Referral}, now)}
	if f.Verdict == replace.Allowed {
		f.Identity, f.Kind, f.Flow, f.Contact = d.RemoteURI(), stays.Kind(), stays.Append(nil), d.Target
		switch h.Side {
		case replaced:
			f.Identity = h.FarParty()
		case CalleeSide: // To may name a group
			f.Identity = cmp.Or(h.User, f.Identity)
		}
	}
	return f
}

// FarParty returns the identity at the other end, as far as the party of the half may know it.
func (h *Half) FarParty() string {
	if h.Side == CalleeSide {
		return h.From
	}
	return cmp.Or(h.Answerer, h.To)
}

// judgeEarly is judge for a half whose INVITE has no final response. The caller's tag names it.
func (h *Half) judgeEarly(o replace.Order, now time.Time) replace.Finding {
	d, tag := replace.Dialog{Early: true, Dialled: h.Side == CallerSide, Replaced: replace.Names{h.User}}, o.Dialog.ToTag
	f := replace.Finding{Identity: strings.TrimPrefix(h.User, "sip:")}
	if d.Dialled {
		tag, f.Identity = o.Dialog.FromTag, h.To
	}
	if tag == h.Invite.Message.FromTag() {
		f.Verdict = o.Decide(d, now)
	}
	if !f.Verdict.Final() {
		f.Identity = ""
	}
	return f
}
