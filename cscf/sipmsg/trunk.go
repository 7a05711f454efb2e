package sipmsg

// TrunkHeader names the trunk that an INVITE or its response came from, for the call record. It
// stays inside the trust domain.
const TrunkHeader = "Bellwether-Trunk"
