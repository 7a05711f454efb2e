package pn

import (
	"slices"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// refusesSecondCall reports whether a request is a call that a user takes only while in no other.
func (p *PN) refusesSecondCall(j *job, m *sipmsg.Message, user string) bool {
	u, _ := p.Directory.State().MMTelOf(user)
	return u.NoCallWaiting && j.opensCall() && !p.callOf(m).AlwaysWaits(u)
}

// offerUnlessBusy is offered, or 486 if the user is in a call at the PN of any phone.
func (p *PN) offerUnlessBusy(j *job, m *sipmsg.Message, a directory.Account, phones [][]hop, s stage) {
	q := calls.BusyQuery{User: a.AOR, CallID: cdr.Clip(m.CallID())}
	var others []chord.Peer
	for _, h := range slices.Concat(phones...) {
		if at := h.flow.PN; at != p.self && !p.Peers.Ring.IsDown(at) && !slices.Contains(others, at) {
			others = append(others, at)
		}
	}
	conclude := func(elsewhere bool) {
		switch {
		case j.r.Finished():
		case elsewhere || p.Calls.InOtherCall(q):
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
		busy := p.Calls.AskBusy(others, q)
		p.post(func() { conclude(busy) })
	}()
}
