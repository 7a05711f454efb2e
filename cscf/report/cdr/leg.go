package cdr

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// NewICID returns the IMS charging identity of a new call (TS 32.260 §5.1.2.2): 128 random bits.
func NewICID() string {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// WebLeg returns the leg of a web-call proxy's INVITE, whose Call-ID begins with the id of the
// proxy's record. So the INVITE needs no header that a foreign PBX would get. It is false for any other form.
func WebLeg(callID string) (private.Leg, bool) {
	id, _, _ := strings.Cut(callID, "-")
	if len(id) != 2*idSize || strings.Trim(id, "0123456789abcdef") != "" {
		return private.Leg{}, false
	}
	sum := sha256.Sum256([]byte(id))
	return private.Leg{ICID: hex.EncodeToString(sum[:16]), Parent: strings.Clone(id)}, true
}

// SetLeg gives a record its place in a call.
func (r *Record) SetLeg(l private.Leg) {
	r.ICID, r.Parent, r.LegReason, r.CalleeICID = l.ICID, l.Parent, l.Reason, ""
	if l.Reason == private.Transfer {
		r.CalleeICID = l.CalleeICID
	}
}

// transferred reports whether the leg leads to the target of a transfer.
func (r Record) transferred() bool { return r.Transfer || r.LegReason == private.Transfer }

// rungInVain reports whether the leg is one of Record.RungBy.
func (r Record) rungInVain() bool {
	return r.Member || r.LegReason == private.Diversion && r.TrunkOut == "" && r.Answer.IsZero()
}

// CalledBy returns Mailbox or Attendant if one of them sends an INVITE, to take over a caller who is
// transferred to it. The leg then counts as answered by that machine.
func CalledBy(invite *sipmsg.Message) string {
	if by := AnsweredBy(invite); by != "" && private.LegOf(invite).Reason == private.Transfer {
		return by
	}
	return ""
}
