package cdr

import (
	"strings"

	"bellwether/cscf/sipmsg/private"
)

// RungBy makes r the leg to a user who has not answered, from a ring group or from a user who diverts.
// The called user's S-CSCF or PN writes it. Who answers is the Callee of the caller's record, and has no such leg.
func (r Record) RungBy(identity string, l private.Leg) Record {
	rung := Record{
		ID: r.ID, CallID: r.CallID, From: r.From, To: r.To, Caller: identity, Half: "term", Member: l.Reason != private.Diversion,
		Start: r.Start, End: r.End, Status: r.Status, Outcome: r.Outcome, Workers: r.Workers, Epoch: r.Epoch,
	}
	rung.SetLeg(l)
	return rung
}

// MemberMissed reports whether a member's response, after a CANCEL with a Reason or "", is due such a
// leg. As in a phone's own list, a call that was completed elsewhere is not (RFC 3326 §3.1).
func MemberMissed(status int, cancelReason string) bool {
	return status >= 400 && !Repeated(status) && !strings.HasPrefix(cancelReason, "SIP;cause=200")
}

// LacksCaller reports whether a call is only legs of RungBy: the caller's record follows when it ends.
func (c Call) LacksCaller() bool { return c[0].rungInVain() }
