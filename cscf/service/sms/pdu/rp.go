// Package pdu is the network's end of the formats of SMS: the relay layer (TS 24.011), the
// transfer layer (TS 23.040) and the alphabets (TS 23.038).
//
// It is pure. It has neither SMS-COMMAND, compression nor national language tables; user data
// with the last two still passes unchanged.
//
// Invariant: no error has any of its input. Failure mode: what cannot be read gives the
// [Cause] with which to refuse it.
package pdu

import (
	"slices"
	"strconv"
	"time"
)

// ContentType is that of a SIP body with one message of the relay layer.
const ContentType = "application/vnd.3gpp.sms"

// Cause is an RP-Cause (TS 24.011 table 8.4).
type Cause byte

// The causes in use.
const (
	UnassignedNumber     Cause = 1
	MemoryFull           Cause = 22
	DestinationOutOfUse  Cause = 27
	NetworkOutOfOrder    Cause = 38
	TemporaryFailure     Cause = 41
	Congestion           Cause = 42
	ResourcesUnavailable Cause = 47
	NotImplemented       Cause = 69
	IncorrectMessage     Cause = 95
	InvalidMandatory     Cause = 96
	UnknownType          Cause = 97
	ProtocolError        Cause = 111
)

func (c Cause) Error() string { return "RP cause " + strconv.Itoa(int(c)) }

// Type is that of a handset's message (TS 24.011 §8.2.2).
type Type byte

// The types.
const (
	Data            Type = 0
	Ack             Type = 2
	Error           Type = 4
	MemoryAvailable Type = 6 // RP-SMMA
)

const (
	toHandset   = 1 // added to a Type
	userDataIEI = 0x41
	// HeaderSize is that of type and reference. A shorter message cannot be answered.
	HeaderSize = 2
)

// RP is a handset's message of the relay layer.
type RP struct {
	Type      Type
	Reference byte
	TPDU      []byte // of Data
	Cause     Cause  // of Error
}

// FromNetwork reports whether a message has a type that only a centre sends.
func FromNetwork(b []byte) bool { return len(b) > 0 && b[0]&toHandset != 0 }

// ParseRP reads a handset's message. Reference is valid also with an error.
func ParseRP(b []byte) (RP, error) {
	r := reader{rest: b}
	m := RP{Type: Type(r.byte() & 7), Reference: r.byte()}
	switch m.Type {
	case Data:
		r.counted() // no originator
		r.counted() // the SIM's service centre, which may be anything
		if m.TPDU = r.counted(); len(m.TPDU) == 0 {
			return m, InvalidMandatory
		}
	case Error:
		m.Cause = ProtocolError // §9.3.4: an error is not answered by one
		if cause := r.counted(); len(cause) > 0 {
			m.Cause = Cause(cause[0] & 0x7f)
		}
	case Ack, MemoryAvailable:
	default:
		return m, UnknownType
	}
	return m, nil
}

// RPData carries a TPDU from a centre, which has a number, to a handset.
func RPData(reference byte, centre Address, tpdu []byte) []byte {
	head := []byte{byte(Data + toHandset), reference, byte(len(centre) - 1)}
	return slices.Concat(head, centre[1:], []byte{0, byte(len(tpdu))}, tpdu)
}

// RPAck acknowledges an RP-SMMA.
func RPAck(reference byte) []byte { return []byte{byte(Ack + toHandset), reference} }

// SubmitReport is the RP-ACK for a short message that the centre took at some time.
func SubmitReport(reference byte, at time.Time) []byte {
	return appendTime(append(RPAck(reference), userDataIEI, 2+timeSize, mtiSubmit, 0), at)
}

// RPError refuses a handset's message.
func RPError(reference byte, cause Cause) []byte {
	return []byte{byte(Error + toHandset), reference, 1, byte(cause)}
}

// reader returns nothing, and stays bad, once the input has ended.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) bytes(n int) (b []byte) {
	if r.bad = r.bad || n > len(r.rest); !r.bad {
		b, r.rest = r.rest[:n:n], r.rest[n:]
	}
	return b
}

func (r *reader) byte() byte {
	if b := r.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) counted() []byte { return r.bytes(int(r.byte())) }
