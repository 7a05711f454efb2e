// Package diameter is the Diameter base protocol (RFC 6733) over TCP and TLS: the
// codec, and a [Node] that exchanges capabilities with its peers, watches them
// (RFC 3539), fails requests over between them and detects duplicates.
//
// A Node is an end point of one application without session state. It does not
// relay, follow redirects or discover peers. Each peer is either dialled or
// accepted, so there is no election.
//
// Invariants:
//   - A handler sees only well-formed requests for this host and realm, from a
//     listed peer that may send the command.
//   - Messages, queues, handshakes and stored answers are bounded.
//   - No text form of a message contains a key or a password hash.
//
// Failure modes: a malformed request is answered with its result code. A peer that
// breaks the framing, stays silent or stops reading is disconnected, and its
// pending requests go to the next peer.
package diameter
