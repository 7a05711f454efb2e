package stream

import "bellwether/media/relay/session"

// NodePorts span the default ranges of a cluster's relay, web calls and voicemail.
var NodePorts = session.PortRange{Low: 10000, High: 31999}

// The RTP ports of a PN, which lie above NodePorts and outside Linux's ephemeral ports.
var (
	RingMediaPorts = session.PortRange{Low: 32000, High: 32767}
	RingRelayPorts = session.PortRange{Low: 61000, High: 64999}
)

// IsRingRTP reports whether a port is for the RTP of a PN.
func IsRingRTP(port uint16) bool {
	return RingMediaPorts.Contains(port) || RingRelayPorts.Contains(port)
}
