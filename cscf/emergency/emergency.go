// Package emergency has what the roles share of an emergency call: its mark inside the cluster,
// the 380 for one that no trunk takes, and the record of one that is refused at once.
//
// It does not decide which call is one (package dialplan does), keeps nothing and cannot fail.
//
// Invariant: neither a phone nor a trunk can set the mark.
package emergency

import (
	"strings"
	"time"

	"bellwether/cscf/cdr"
	"bellwether/cscf/sipmsg"
)

// mark is a further value of sipmsg.TrunkHeader, which every border removes.
const mark = ";sos"

// Mark marks an INVITE or a response of the IBCF, after it has got the name of its trunk.
func Mark(m *sipmsg.Message) { m.AddNamed(sipmsg.TrunkHeader, mark) }

// Marked reports whether the IBCF has marked a message.
func Marked(m *sipmsg.Message) bool {
	for value := range m.Named(sipmsg.TrunkHeader) {
		if value == mark {
			return true
		}
	}
	return false
}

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

// Refused returns the record of an INVITE that a worker has answered itself.
func Refused(invite *sipmsg.Message, caller string, status int, worker string, epoch uint64, now time.Time) cdr.Record {
	clip := func(s string) string { return strings.Clone(strings.ToValidUTF8(s[:min(len(s), cdr.MaxText)], "?")) }
	from, _ := invite.From()
	r := cdr.Record{
		ID: cdr.NewID(), CallID: clip(invite.CallID()), From: clip(from.URI), To: clip(invite.RequestURI()), Caller: clip(caller), Half: "orig",
		Start: now, End: now, Status: status, Outcome: cdr.Refused, Workers: []string{worker}, Epoch: epoch, Emergency: true,
	}
	if status == 487 {
		r.Outcome = cdr.Cancelled
	}
	return r
}
