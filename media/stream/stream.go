// Package stream has the rules for one peer's RTP that the relay, the media server and web
// calls share: which source is the peer, and where media may be sent.
//
// It reads no sockets and no clock, and allocates nothing for a packet. Its values are not
// safe for concurrent use. A packet that it refuses changes nothing.
package stream
