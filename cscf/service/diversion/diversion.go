// Package diversion says which calls go to voicemail, for the S-CSCF and the PN.
//
// It is pure, does not know who has a mailbox, and cannot fail.
package diversion

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

// Allowed is false for an INVITE that is for one dialog, or whose caller wants no
// voicemail (RFC 3841 §9.2, RFC 4596 §3.8).
func Allowed(m *sipmsg.Message) bool {
	for range m.Named("Replaces") {
		return false
	}
	for v := range m.Named("Reject-Contact") {
		if strings.Contains(v, "msg-taker") {
			return false
		}
	}
	return true
}

// Cause returns the cause (RFC 4458 §2.2) with which a refusal goes to voicemail; 0 if it does not.
func Cause(status int) int {
	switch status {
	case 486, 600, 603:
		return 486
	case 408, 480:
		return status
	}
	return 0
}
