package charging

import (
	"cmp"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/ua"
)

// A call goes on with the party that is transferred. The first hop that knows the dialog of a REFER
// writes the new leg into it. The IBCF and the media server copy that into their INVITE; for a
// phone, its edge does; see Referrals.

// Dialog is an answered dialog of a transferor. The zero value is an unknown one.
type Dialog struct {
	Leg          private.Leg // its Parent is the dialog's own record
	PeerIsCallee bool
	Answered     time.Time
}

// peersCall returns the ICID of the call that the other party has made, or "".
func (d Dialog) peersCall() string {
	switch {
	case d.PeerIsCallee:
		return d.Leg.CalleeICID
	case d.Leg.CalleeICID == d.Leg.ICID:
		return ""
	}
	return d.Leg.ICID
}

// Transfer returns the leg between the other parties of two dialogs; replaced is zero in a blind
// transfer. It continues the calls that these parties have made, or else the one that was answered first.
func Transfer(referred, replaced Dialog) private.Leg {
	callers, callees := referred.peersCall(), replaced.peersCall()
	switch {
	case callers != "" || callees != "":
	case replaced.Leg.ICID != "" && replaced.Answered.Before(referred.Answered):
		callees = replaced.Leg.ICID
	default:
		callers = referred.Leg.ICID
	}
	l := private.Leg{ICID: cmp.Or(callers, callees), Parent: referred.Leg.Parent, Reason: private.Transfer, CalleeICID: callees}
	if callers == "" {
		l.Parent = replaced.Leg.Parent
	}
	return l
}

// CompleteRefer writes the result of Transfer into a REFER of a dialog, unless an earlier hop has.
// author is the user who has sent it, or "". find is given the tags of the transferor and of the other party.
func CompleteRefer(m *sipmsg.Message, author string, find func(callID, localTag, remoteTag string) Dialog) {
	if private.LegOf(m).Reason == private.Transfer {
		return
	}
	var replaced Dialog
	if referral, _ := ua.ParseRefer(m); referral.Replaces != "" {
		r := ua.ParseReplaces(referral.Replaces)
		replaced = find(r.CallID, r.FromTag, r.ToTag)
	}
	l := Transfer(find(m.CallID(), m.FromTag(), m.ToTag()), replaced)
	by, _ := sipmsg.ParseURI(author)
	l.Transferor = by.User
	private.SetLeg(m, l)
}
