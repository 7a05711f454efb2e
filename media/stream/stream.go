// Package stream has what the relay, the media server and web calls share of one peer's
// RTP: which source is the peer, where media may be sent, ports, and RFC 4733 events.
//
// It reads no socket and no clock; the packet loops are its users'. Only Ports is safe for
// concurrent use.
//
// Invariants:
//   - A source has the IP address of the peer's SDP or of its signalling.
//   - SDP from a public address cannot direct media at a private one, and no SDP can
//     direct it at the services of a node.
//   - A packet from a known source allocates nothing, and a refused one changes nothing.
package stream
