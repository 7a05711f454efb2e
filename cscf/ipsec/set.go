// Package ipsec is the access security of TS 33.203 §6 and §7: the set of four security
// associations (SAs) between a handset and the P-CSCF, and the headers of RFC 3329 by which the
// two agree on it.
//
// It is pure, and handles no packet: the P-CSCF negotiates, and the front does ESP.
//
// A Set prints without its keys. A malformed header is an error that names the cause.
package ipsec

import (
	"fmt"
	"net/netip"
)

// The protected ports of the P-CSCF, at each service address.
const (
	ServerPort      = 6100
	FirstClientPort = 5100
	ClientPorts     = 4 // a handset's next set needs another client port than its current one
)

// Integrity is the value of the parameter alg (TS 33.203 annex H).
type Integrity string

// Encryption is the value of the parameter ealg.
type Encryption string

// The supported algorithms.
const (
	SHA1 Integrity = "hmac-sha-1-96"
	MD5  Integrity = "hmac-md5-96"

	AES       Encryption = "aes-cbc"
	TripleDES Encryption = "des-ede3-cbc"
	Null      Encryption = "null"
)

// Endpoint has one side's protected ports, and the SPIs with which it receives at them.
type Endpoint struct {
	_            struct{} `cbor:",toarray"`
	SPIC, SPIS   uint32
	PortC, PortS uint16
}

// ID names a set in the whole cluster: it is the P-CSCF's spi-c, which is even. The P-CSCF's
// spi-s is one more.
type ID uint32

// Set is the four SAs of one authentication of a handset.
type Set struct {
	Local   netip.Addr `cbor:"1,keyasint"` // the service address that the handset uses
	Remote  netip.Addr `cbor:"2,keyasint"`
	PCSCF   Endpoint   `cbor:"3,keyasint"`
	UE      Endpoint   `cbor:"4,keyasint"`
	Alg     Integrity  `cbor:"5,keyasint"`
	Ealg    Encryption `cbor:"6,keyasint"`
	CK      [16]byte   `cbor:"7,keyasint" json:"-"`
	IK      [16]byte   `cbor:"8,keyasint" json:"-"`
	Created int64      `cbor:"9,keyasint"` // Unix ms
}

// ID returns the name of the set.
func (s Set) ID() ID { return ID(s.PCSCF.SPIC) }

// String describes the set without its keys.
func (s Set) String() string {
	return fmt.Sprintf("%s and %s with %s, SPI %d", s.Alg, s.Ealg, s.Remote, s.PCSCF.SPIS)
}

// Sequence is the highest sequence numbers of a set's SAs (RFC 4303 §2.2).
type Sequence struct {
	_                    struct{} `cbor:",toarray"`
	Sent                 uint32   // the higher of the two outbound SAs
	ReceivedC, ReceivedS uint32   // with the P-CSCF's spi-c and spi-s
	UsesTCP              bool     // the next front must probe the handset's connections
}

// Drop is why an ESP packet was dropped. It is a metric's label.
type Drop string

// The causes of a drop.
const (
	Malformed   Drop = "malformed"
	UnknownSPI  Drop = "unknown_spi"
	WrongSource Drop = "wrong_source" // other addresses than the SA's
	WrongICV    Drop = "wrong_icv"
	Replayed    Drop = "replay"
	WrongPorts  Drop = "wrong_ports" // authentic, but not UDP or TCP between the ports of the set
	ClearText   Drop = "clear_text"  // to a protected port, without ESP
	NoSA        Drop = "no_sa"       // outbound
)

// Report is what a front has seen of a set.
type Report struct {
	ID       ID       `cbor:"1,keyasint"`
	Sequence Sequence `cbor:"2,keyasint"`
	Dropped  Drop     `cbor:"3,keyasint,omitempty"` // the last one, unless an authentic packet followed
}
