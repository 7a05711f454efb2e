package service

import (
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
)

// The queries for a P-CSCF.
var (
	// UnbindQuery ends the binding with an ID, of a phone that the network de-registers
	// (TS 24.229 §5.2.5.2). The phone's dialogs go on.
	UnbindQuery = role.Query[uint64, role.None]{Name: "unbind", Encoding: role.JSON, Idempotent: true}
	// UnbindOutsideQuery is UnbindQuery for a binding whose flow is outside some networks. It reports whether it is.
	UnbindOutsideQuery = role.Query[Confinement, bool]{Name: "unbind outside", Idempotent: true}
	// RetainQuery keeps the flow of a binding for an emergency call.
	RetainQuery = role.Query[uint64, role.None]{Name: "retain", Encoding: role.JSON, Idempotent: true}
	// PhonesQuery counts the registered phones by their proxy address.
	PhonesQuery = role.Query[role.None, map[netip.AddrPort]int]{Name: "phones", Encoding: role.JSON, Idempotent: true}
	// RemainingQuery counts the phones that have not moved to another P-CSCF.
	RemainingQuery = role.Query[role.None, int]{Name: "remaining", Encoding: role.JSON, Idempotent: true}
	// IPsecQuery stores the sequence numbers that a front has seen.
	IPsecQuery = role.Query[[]ipsec.Report, role.None]{Name: "ipsec", Idempotent: true}
)

// The queries for an S-CSCF.
var (
	// DeregisterQuery returns the number of contacts removed, once that is durable.
	DeregisterQuery = role.Query[Deregistration, int]{Name: "deregister", Encoding: role.Words, Idempotent: true}
	// DeactivateQuery ends the subscriptions that depend on a worker, before its removal.
	DeactivateQuery = role.Query[Removal, role.None]{Name: "deactivate", Encoding: role.Words, Idempotent: true}
	// ReregisterQuery asks some handsets of leaving nodes, at most the given number, to register
	// again. It returns how many users it has asked.
	ReregisterQuery = role.Query[int, int]{Name: "reregister", Encoding: role.JSON, Idempotent: true}
)

// The queries for a voicemail worker.
var (
	// RoomQuery asks whether it has callers in the room with a number.
	RoomQuery = role.Query[string, bool]{Name: "room", Encoding: role.Words, Idempotent: true}
	// CallQuery asks whether it has the call with a Call-ID.
	CallQuery = role.Query[string, bool]{Name: "call", Encoding: role.Words, Idempotent: true}
)

// Deregistration ends a subscriber's registrations. Event is "rejected", or "deactivated" if the
// phones are to register again (RFC 3680 §4.7.1).
type Deregistration struct{ Event, IMPI string }

// Removal names a worker. Node is empty unless the worker's node is removed too.
type Removal struct{ Worker, Node string }

// Confinement names a binding, and the networks of its user. Its CBOR keys are on the wire.
type Confinement struct {
	Binding  uint64         `cbor:"1,keyasint"`
	Networks state.Networks `cbor:"2,keyasint"`
}
