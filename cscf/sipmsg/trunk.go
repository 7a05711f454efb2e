package sipmsg

// TrunkHeader names the trunk that an INVITE or its response came from, for the call record. It
// stays inside the trust domain.
const TrunkHeader = "Bellwether-Trunk"

// TrunkOutgoing follows the name in the INVITE that continues an outgoing call after a transfer.
const TrunkOutgoing = ";outgoing"
