package pn

import (
	"cmp"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// beginLeg gives an INVITE that enters the ring its ICID, and the id of this PN's record of it.
func (p *PN) beginLeg(j *job, m *sipmsg.Message) {
	from := j.r.From
	if from.Group != 0 || !isInitial(m) || isCluster(from.Flow) {
		return
	}
	if isPhone(from) {
		phone := transferee(from.Flow)
		j.leg = p.referrals.Leg(phone, m, j.start)
		if j.leg.Reason == private.Transfer {
			p.referrals.Follow(phone, m) // a PN has no successor
		}
	} else {
		j.leg = private.LegOf(m)
	}
	j.recordID = cdr.NewID()
	private.SetLeg(m, j.leg.Below(j.recordID))
}

// transferee names a phone to charging.Referrals. It may follow a REFER from another port.
func transferee(f sipmsg.Flow) string { return f.Remote.Addr().String() }

// transferorsDialog is the argument of charging.CompleteRefer.
func (p *PN) transferorsDialog(callID, localTag, remoteTag string) charging.Dialog {
	called := p.halvesOf(dialogID(callID, localTag, remoteTag))
	if h := cmp.Or(append(called, p.halvesOf(dialogID(callID, remoteTag, localTag))...)...); h != nil {
		return charging.Dialog{Leg: h.Leg, PeerIsCallee: len(called) > 0, Answered: h.Answered}
	}
	return charging.Dialog{}
}
