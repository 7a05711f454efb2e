package sipmsg

// A back-to-back user agent that transfers a call needs a new Call-ID (RFC 3261 §8.1.1.4). Ours is
// the start of the new leg's From tag, "~", and the call's. So a message of that leg leads to its
// call without a table, also at a successor, and a trace finds all legs.

const tagInCallID = 8 // bytes

// TransferCallID returns the Call-ID of a call's leg that a transfer begins with a From tag.
func TransferCallID(callID, tag string) string {
	return tag[:min(len(tag), tagInCallID)] + "~" + callID
}

// TransferredCall is the inverse of TransferCallID. It returns callID and false for another one.
func TransferredCall(callID, tag string) (string, bool) {
	if !ofTransfer(callID) || len(tag) < tagInCallID || callID[:tagInCallID] != tag[:tagInCallID] {
		return callID, false
	}
	return callID[tagInCallID+1:], true
}

// FirstCallID returns the Call-ID that a call had before any transfer.
func FirstCallID(callID string) string {
	for ofTransfer(callID) {
		callID = callID[tagInCallID+1:]
	}
	return callID
}

func ofTransfer(callID string) bool {
	return len(callID) > tagInCallID+1 && callID[tagInCallID] == '~'
}
