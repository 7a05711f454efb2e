// Package offer reads and writes session descriptions (RFC 8866) and matches
// their codecs, for the offer/answer model of RFC 3264.
//
// It is a typed view of the lines that package sdp reads.
// It holds no sockets, clocks or state of a negotiation; package bridge does.
//
// Parse accepts what phones send rather than what the grammar allows: bare
// line feeds, lines in any order within a section, no s= or t=, static payload
// types without a=rtpmap. It keeps only the fields of Session, and every string
// that it keeps is bounded and checked against a set of characters, so a parsed
// value can be written into a description for another party. An attribute that
// fails its check is ignored. Parse fails only if the input is too large, is
// not SDP, or has an m-line that could not be answered.
package offer

import "net/netip"

// The bounds of Parse.
const (
	MaxSize   = 16 << 10 // bytes in a description
	MaxMedia  = 8        // m-lines in a description
	MaxCodecs = 64       // payload types in an m-line; further ones are ignored
)

// The kinds of media that have codecs in this package.
const (
	Audio = "audio"
	Video = "video"
)

// Direction says whether the author of a description sends and receives
// (RFC 3264 §5.1). It is a set of bits: d&e is what both d and e allow.
type Direction uint8

// The directions.
const (
	Inactive Direction = 0
	SendOnly Direction = 1
	RecvOnly Direction = 2
	SendRecv           = SendOnly | RecvOnly
)

var directions = [...]string{"inactive", "sendonly", "recvonly", "sendrecv"}

// String returns the name of the attribute.
func (d Direction) String() string { return directions[d&SendRecv] }

// Sends reports whether the author sends.
func (d Direction) Sends() bool { return d&SendOnly != 0 }

// Receives reports whether the author receives.
func (d Direction) Receives() bool { return d&RecvOnly != 0 }

// Reverse returns the most that an answer to d may say (RFC 3264 §6.1).
func (d Direction) Reverse() Direction { return d&SendOnly<<1 | d&RecvOnly>>1 }

// Session is a session description.
type Session struct {
	ID, Version uint64     // of o=; 0 if not a number of 64 bits
	Addr        netip.Addr // of the session's c=; Marshal also writes it in o=
	ICELite     bool
	Bundle      []string // the mids of the first BUNDLE group (RFC 9143)
	Media       []Media
}

// Media is an m-line with its attributes, and with those that it inherits from
// the session.
type Media struct {
	Kind   string // "audio", "video", "application", ...
	Port   uint16 // 0: rejected, unless BundleOnly
	Proto  string
	Format string  // the first format; Marshal writes it if there are no Codecs
	Codecs []Codec // in order of preference

	Addr      netip.Addr // invalid if c= is missing or is a host name
	Direction Direction  // never receives if Addr is unspecified and there is no ICE (RFC 3264 §8.4)
	RTCPAddr  netip.Addr // of a=rtcp (RFC 3605), if any; not written
	RTCPPort  uint16     // of a=rtcp, if any; not written
	RTCPMux   bool
	PLI, FIR  bool   // a=rtcp-fb "nack pli" and "ccm fir", for any payload type
	NACK      bool   // a=rtcp-fb "nack", likewise
	Bandwidth uint32 // b=AS, in kbit/s; 0: none
	Crypto    Crypto // the first that is supported

	Mid         string
	BundleOnly  bool
	Ufrag, Pwd  string
	Fingerprint string // as in "sha-256 AB:CD:..."; SHA-256, SHA-384 or SHA-512
	Setup       string

	// These are written, and not parsed.
	Candidates []string // values of a=candidate; the list is announced as complete
	QoS        []string // attributes of preconditions (RFC 3312), without "a="
	SSRC       uint32
	CNAME      string // also the identifier of the media stream; "": no a=ssrc
}

// Rejected returns the m-line that rejects m in place (RFC 3264 §6).
func (m Media) Rejected() Media {
	return Media{Kind: m.Kind, Proto: m.Proto, Format: m.Format, Mid: m.Mid}
}

// RTCP returns where the author of m receives RTCP that is not multiplexed.
func (m Media) RTCP() netip.AddrPort {
	addr, port := m.Addr, m.Port+1
	if m.RTCPAddr.IsValid() && !m.RTCPAddr.IsUnspecified() {
		addr = m.RTCPAddr
	}
	if m.RTCPPort != 0 {
		port = m.RTCPPort
	}
	return netip.AddrPortFrom(addr, port)
}
