// Package transport is a PN's end of the flows to phones and trunks: UDP, TCP, TLS and WebSocket,
// with the flood limits, the backlog of registrations and the keep-alives. It also names the flows
// in memory, to the PN's own media server, IBCF and gateway.
//
// Invariant: sending never blocks, and what strangers can occupy is bounded.
//
// Failure mode: a peer that reads no more is disconnected.
package transport
