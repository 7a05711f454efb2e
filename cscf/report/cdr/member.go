package cdr

import (
	"slices"
	"strings"
)

// OfMember makes r the leg from a ring group to a member who has not answered. The member's S-CSCF
// or PN writes it. Who answers is the Callee of the caller's record, and has no such leg.
func (r Record) OfMember(group string) Record {
	return Record{
		ID: r.ID, CallID: r.CallID, From: r.From, To: r.To, Caller: group, Half: "term", Member: true,
		Start: r.Start, End: r.End, Status: r.Status, Outcome: r.Outcome, Workers: r.Workers, Epoch: r.Epoch,
	}
}

// MemberMissed reports whether a member's response, after a CANCEL with a Reason or "", is due such a
// leg. As in a phone's own list, a call that was completed elsewhere is not (RFC 3326 §3.1).
func MemberMissed(status int, cancelReason string) bool {
	again := slices.Contains([]int{401, 407, 422}, status)
	return status >= 400 && !again && !strings.HasPrefix(cancelReason, "SIP;cause=200")
}

// LacksCaller reports whether a call is only a member's leg: the caller's record follows when it ends.
func (c Call) LacksCaller() bool { return c[0].Member }
