// Package session has the types by which an application-level gateway (ALG) controls the
// media gateway of package relay (TS 23.334).
//
// It has no sockets and imports only the standard library. All types survive JSON and
// CBOR. A Session and a Report's Resume hold keys, so they must not be logged.
//
// Gateway.Put fails with ErrInvalid or ErrPortInUse. It can bind an address that the node does
// not hold yet. An update keeps a side's sockets while Local stays, its learned source
// while Remote, Signalling and Version stay, and its SRTP state while its keys stay.
package session

import (
	"errors"
	"net/netip"
)

// Errors of Put.
var (
	ErrInvalid   = errors.New("session is not valid")
	ErrPortInUse = errors.New("media port is in use")
)

// MaxStreams is the number of streams that a session can have.
const MaxStreams = 16

// Session is the media of one user agent in one call.
type Session struct {
	ID string
	// Created is the Unix time in seconds of the first Put at any node. SRTCP indexes
	// count from it, so a session with SDES or WebRTC needs it.
	Created int64
	Ports   PortRange // of the relays when the session began; its peer may be at one of them
	Streams []Stream  // identified by position; a zero Stream is a disabled one
	// Resume is from the latest Report. Only the Put that creates the session reads it.
	Resume []byte `json:",omitempty"`
	// Handovers counts how often the session has gone to another gateway, which may have
	// used its keys.
	Handovers int `json:",omitempty"`
}

// PortRange is the ports from Low to High.
type PortRange struct{ Low, High int }

// Contains reports whether a port is in the range.
func (r PortRange) Contains(port uint16) bool { return int(port) >= r.Low && int(port) <= r.High }

// Kind says what a stream carries.
type Kind uint8

// The kinds of streams.
const (
	Audio  Kind = iota // RTP; the first such stream gives the session's quality
	Video              // any other RTP
	Opaque             // datagrams without RTCP or encryption, such as T.38 over UDPTL
)

// Stream is one media description. What arrives at one side leaves by the other.
type Stream struct {
	Kind      Kind   `json:",omitempty"`
	ClockRate uint32 `json:",omitempty"` // in Hz, for the jitter of Audio; 0: 8000
	// Held says that silence is expected: the call is not answered yet, or the stream is
	// not sendrecv. Packets are still forwarded.
	Held         bool `json:",omitempty"`
	Access, Core Side // towards the user agent; towards the other party
}

// Side is the gateway's end of a stream towards one peer.
type Side struct {
	// Local is bound for RTP. The next port is bound for RTCP, unless the side has Mux
	// or WebRTC or the stream is Opaque.
	Local  netip.AddrPort `json:",omitzero"`
	Public netip.Addr     `json:",omitzero"`  // advertised instead of Local's address, behind a 1:1 NAT
	Mux    bool           `json:",omitempty"` // RTCP shares the port of RTP (RFC 5761)

	// Remote is the peer's address in SDP; zero until known. If it is the address of
	// another side in the same gateway, packets are handed over in memory.
	Remote     netip.AddrPort `json:",omitzero"`
	RemoteRTCP netip.AddrPort `json:",omitzero"` // RFC 3605; zero: the port after Remote
	// Signalling is the address that the peer's SIP comes from. A source is learned only
	// at this address or at that of Remote (RFC 7362 §5).
	Signalling netip.Addr `json:",omitzero"`
	// Sender is the address from which the peer's SDP has come to its first proxy.
	Sender netip.Addr `json:",omitzero"`
	// Version is that of the peer's SDP. After a change, the source is learned again.
	Version uint64 `json:",omitempty"`

	// Pinhole has an empty RTP packet (RFC 6263 §4.6) sent to a peer that has not been heard yet,
	// so that a masquerading router in front of the gateway lets the peer's packets in.
	Pinhole bool `json:",omitempty"`
	// KeepAlive has that packet sent from both ports, also at each Gateway.KeepAlive. The peer is
	// another gateway, which learns the router's ports from it and does not forward it.
	KeepAlive bool `json:",omitempty"`

	// Splice makes one stream of this peer's Audio, whatever its sources: one SSRC, and
	// continuous sequence numbers and timestamps. The packets must not be encrypted end to end.
	Splice bool `json:",omitempty"`
	// NewSSRC gives that stream an SSRC of its own. The peer will send directly again, with
	// sequence numbers that the stream has passed.
	NewSSRC bool `json:",omitempty"`

	// These add to what this peer gets, and need Splice at the other side.
	Play   Play   `json:",omitzero"`
	Keys   []Key  `json:",omitempty"` // to send as telephone events (RFC 4733)
	Events Format `json:",omitzero"`  // the peer's telephone-event
	// ReportEvents are the payload types of this peer's telephone events, if they go to Report.Keys
	// and not to the other peer. It needs Splice and Events.
	ReportEvents []uint8 `json:",omitempty"`

	// In a transcoded stream both sides have these, and Splice.
	Codec Format   `json:",omitzero"`  // in which this peer gets the other's audio
	Sends []Format `json:",omitempty"` // the codecs and telephone events of this peer's packets

	// At most one of these is set; neither means plain RTP.
	SDES   *SDES   `json:",omitempty"`
	WebRTC *WebRTC `json:",omitempty"`
}

// SDES has the keys of a=crypto (RFC 4568). A key is the master key
// followed by the master salt. Nothing is forwarded until both keys are set.
type SDES struct {
	Suite     string
	LocalKey  []byte // encrypts what the gateway sends; never used for another side
	RemoteKey []byte `json:",omitempty"`
	// RemoteKeys is set if the peer's packets have an MKI. The first is RemoteKey.
	RemoteKeys []IdentifiedKey `json:",omitempty"`
}

// IdentifiedKey is a key with its MKI, as packets carry it.
type IdentifiedKey struct{ MKI, Master []byte }

// KeyLength returns the length in bytes of master key and salt, or 0 for a crypto suite
// that the gateway does not support.
func KeyLength(suite string) int {
	switch suite {
	case "AES_CM_128_HMAC_SHA1_80", "AES_CM_128_HMAC_SHA1_32":
		return 30
	case "AES_256_CM_HMAC_SHA1_80", "AES_256_CM_HMAC_SHA1_32":
		return 46
	case "AEAD_AES_128_GCM":
		return 28
	case "AEAD_AES_256_GCM":
		return 44
	}
	return 0
}

// WebRTC is ICE-lite with Local as its only candidate, DTLS-SRTP and multiplexed RTCP,
// without BUNDLE. ICE finds the peer, so the side's Remote and Signalling are not used.
// New credentials restart ICE and keep the keys. A new RemoteFingerprint starts a new
// DTLS association.
type WebRTC struct {
	Ufrag, Pwd string // the gateway's
	Seed       []byte // of the gateway's certificate: at least MinSeed secret bytes; see Fingerprint

	// Empty until the peer's SDP is known. Connectivity checks are answered before that.
	RemoteUfrag       string `json:",omitempty"`
	RemoteFingerprint string `json:",omitempty"` // as in "sha-256 AB:CD:..."
	// Active makes the gateway the DTLS client, for a peer with a=setup:passive.
	Active bool `json:",omitempty"`
}
