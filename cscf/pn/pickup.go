package pn

import (
	"strings"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/ha/chord"
)

const pickupService = "pickup"

// pickersPhone is a pickup.Order's Phone: the picker's Contact, and its entry in the Record-Route of a scope.
type pickersPhone struct {
	URI   string `cbor:"1,keyasint"`
	Entry string `cbor:"2,keyasint"`
	Scope []byte `cbor:"3,keyasint"`
}

// pickUp serves the pickup code of an authenticated request, and reports whether it has one.
func (p *PN) pickUp(j *job, m *sipmsg.Message) bool {
	o, ok := pickup.Dialled(p.Directory.State(), p.cfg.Home.Domain, j.caller, m)
	if ok = ok && isInitial(m) && dialog.Contact(m) != ""; ok {
		p.servePickup(j, m, o)
	}
	return ok
}

func (p *PN) servePickup(j *job, m *sipmsg.Message, o pickup.Order) {
	o.Phone = rpc.Encode(pickersPhone{dialog.Contact(m), m.Top(sipmsg.RecordRoute), []byte(flowtoken.ScopeOf(m))})
	pickup.Serve(j.r, o, p.askRinging)
}

// askRinging asks the other PNs only if nothing rings at this one.
func (p *PN) askRinging(o pickup.Order) []pickup.Ringing {
	all, _ := p.answerPickup(o) // it has encoded the phone itself
	if len(all) == 0 {
		peers.AskAll(p.ctx, p.Peers, pickupService, o, func(_ chord.Peer, found []pickup.Ringing) { all = append(all, found...) })
	}
	return all
}

func (p *PN) answerPickup(o pickup.Order) (found []pickup.Ringing, _ error) {
	var phone pickersPhone
	if err := rpc.Decode(o.Phone, &phone); err != nil {
		return nil, err
	}
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	flow, genuine := p.sealer.Open(string(phone.Scope), phone.Entry)
	for in := range p.Calls.Pending() {
		j := in.Any.(*job)
		h := j.pending.Halves[calls.CalleeSide]
		if !genuine || h == nil || h.Invite == nil || flow.PN != p.self && hubPathOf(j.invite).step != "" { // its hubs are those of this PN
			continue
		}
		if j.r.Message.Secure() && !flow.Transport.Secure() {
			continue
		}
		r := pickup.Ringing{CallID: h.CallID, User: strings.TrimPrefix(h.User, "sip:"), Since: h.Started}
		r.Unanswered = r.CallID == o.Invited && j.r.LegUnanswered()
		if o.Selects(r, h.From) && (o.CallID == "" || len(found) == 0 && p.forkToPicker(j, o, phone.URI, flow)) {
			found = append(found, r)
		}
	}
	return found, nil
}

func (p *PN) forkToPicker(j *job, o pickup.Order, uri string, flow flowtoken.Token) bool {
	m := o.Invite(j.invite, uri)
	m.Set(sipmsg.PCalledPartyID, "<"+o.Picker+">")
	p.spiral(m, flow)
	t := transaction.Target{Message: m, To: p.hops.of(flow.PN), Any: o}
	return p.mediaTarget(j, t) == 0 && j.r.ForkLeg(t)
}

// notePicker has the call record name the picker who answers.
func (j *job) notePicker(t *transaction.Target, resp *sipmsg.Message) {
	if o, picked := t.Any.(pickup.Order); picked && resp.Status()/100 == 2 {
		j.diversion = private.Diverted{By: o.Picker, Target: o.Picker}
	}
}
