// Package emergency has what the roles share of an emergency call: its mark inside the cluster and
// that of its callback, the 380 for one that no trunk takes, and the record of one that is refused at once.
//
// It does not decide which call is one (package dialplan does), keeps nothing and cannot fail.
//
// Invariant: neither a phone nor a trunk can set a mark.
package emergency

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// Mark marks an INVITE or its response, after it has got the name of its trunk, if it has one.
func Mark(m *sipmsg.Message) {
	if !Marked(m) {
		private.Trunk{Emergency: true}.AddTo(m)
	}
}

// Marked reports whether the IBCF or an S-CSCF has marked a message.
func Marked(m *sipmsg.Message) bool { return private.TrunkOf(m).Emergency }

const alternative = `<?xml version="1.0" encoding="UTF-8"?>
<ims-3gpp version="1"><alternative-service><type>emergency</type><reason>Emergency calls are not handled here</reason></alternative-service></ims-3gpp>
`

// SetAlternative gives a 380 the body that sends a handset to another network (TS 24.229 §7.6).
func SetAlternative(resp *sipmsg.Message) {
	resp.SetBody("application/3gpp-ims+xml", []byte(alternative))
}

// IsAlternative reports whether a response is a 380 with that body.
func IsAlternative(resp *sipmsg.Message) bool {
	return resp.Status() == 380 && string(resp.Body()) == alternative
}

// RecordRefusal records an INVITE that a worker has answered itself, and reports it unless report is nil.
func RecordRefusal(st *state.State, records *charging.Spool, report func(cdr.Record), invite *sipmsg.Message, caller string, status int) {
	g, _ := st.Group(records.Group)
	now := time.Now()
	from, _ := invite.From()
	r := cdr.Proxied{
		ID: cdr.NewID(), CallID: cdr.Clip(invite.CallID()), From: cdr.Clip(from.URI), To: cdr.Clip(invite.RequestURI()), Caller: cdr.Clip(caller), Half: "orig",
		Start: now, Status: status, Emergency: true, Leg: private.Leg{ICID: cdr.NewICID()}, Workers: []string{g.Serving}, Epoch: g.Epoch,
	}.Record().Close(cdr.Rejection(status, nil, now))
	if report != nil {
		report(r)
	}
	if records.Charge != nil {
		records.Put(r, true)
	}
}
