package pn

import (
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// beginLeg gives an INVITE that enters the ring its ICID, and the id of this PN's record of it.
func (p *PN) beginLeg(j *job, m *sipmsg.Message) {
	from := j.r.From
	if from.Group != 0 || !isInitial(m) || transport.IsCluster(from.Flow) {
		return
	}
	if transport.IsPhone(from) {
		phone := transferee(from.Flow)
		j.leg = p.Calls.Referrals.Leg(phone, m, j.start)
		if j.leg.Reason == private.Transfer {
			p.Calls.Referrals.Follow(phone, m) // a PN has no successor
		}
	} else {
		j.leg = private.LegOf(m)
	}
	j.recordID = cdr.NewID()
	private.SetLeg(m, j.leg.Below(j.recordID))
}

// transferee names a phone to charging.Referrals. It may follow a REFER from another port.
func transferee(f sipmsg.Flow) string { return f.Remote.Addr().String() }
