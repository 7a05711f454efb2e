package private

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

// Leg says which call an INVITE belongs to. In a REFER it is that of the INVITE which is asked for.
// Its header is P-Charging-Vector (RFC 7315 §4.6), which application servers see. It is stored as CBOR.
type Leg struct {
	ICID   string `cbor:"1,keyasint,omitempty"` // of the call; "": none is known
	Parent string `cbor:"2,keyasint,omitempty"` // id of the call record that the leg comes from
	Reason string `cbor:"3,keyasint,omitempty"` // Transfer, Diversion, Member or ""
	// CalleeICID is that of a call which the callee has made, and which goes on in this leg after an
	// attended transfer. If it equals ICID, the caller has made none.
	CalleeICID string `cbor:"4,keyasint,omitempty"`
	// Transferor is the user part of the user whose REFER the caller follows. Unlike Referred-By, no phone writes it.
	Transferor string `cbor:"5,keyasint,omitempty"`
	// Withheld is the user part of a caller for whom a PN asserts no identity. No further leg has it.
	Withheld string `cbor:"6,keyasint,omitempty"`
}

// The reasons for a further leg.
const (
	Transfer  = "transfer"
	Diversion = "diversion"
	Member    = "member" // of a ring group
)

const (
	icidParam   = "icid-value="
	ownParams   = ";bw-" // they follow all others
	parentParam = ownParams + "parent="
	reasonParam = ownParams + "reason="
	calleeParam = ownParams + "callee="
	byParam     = ownParams + "transferor="
	fromParam   = ownParams + "withheld="

	maxID = 64 // bytes
)

// LegOf reads a request. The result shares no memory with it.
func LegOf(m *sipmsg.Message) Leg {
	value, _ := m.Value(sipmsg.PChargingVector)
	l := Leg{ICID: idAfter(value, icidParam)}
	if i := strings.Index(value, ownParams); i >= 0 && l.ICID != "" {
		own := value[i:]
		l.Parent, l.Reason, l.CalleeICID = idAfter(own, parentParam), idAfter(own, reasonParam), idAfter(own, calleeParam)
		l.Transferor, l.Withheld = idAfter(own, byParam), idAfter(own, fromParam)
	}
	return l
}

func idAfter(value, name string) string { return strings.Clone(sharedID(value, name)) }

// sharedID is "" for a parameter that a call record could not keep as it is.
func sharedID(value, name string) string {
	_, id, _ := strings.Cut(value, name)
	id, _, _ = strings.Cut(id, ";")
	id = strings.Trim(id, `" `)
	for i := range len(id) {
		if c := id[i]; i == maxID || c <= ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return ""
		}
	}
	return id
}

// SetLeg gives a request its leg, unless that has no ICID. The other parameters of the same ICID stay.
func SetLeg(m *sipmsg.Message, l Leg) {
	if l.ICID == "" {
		return
	}
	value, _ := m.Value(sipmsg.PChargingVector)
	if sharedID(value, icidParam) == l.ICID {
		value, _, _ = strings.Cut(value, ownParams)
	} else {
		value = icidParam + l.ICID
	}
	for _, p := range [...][2]string{{parentParam, l.Parent}, {reasonParam, l.Reason}, {calleeParam, l.CalleeICID}, {byParam, l.Transferor}, {fromParam, l.Withheld}} {
		if p[1] != "" {
			value += p[0] + p[1]
		}
	}
	m.Set(sipmsg.PChargingVector, value)
}

// Below returns the leg that follows one whose call record has an id.
func (l Leg) Below(record string) Leg {
	return Leg{ICID: l.ICID, Parent: record, CalleeICID: l.CalleeICID, Transferor: l.Transferor}
}

// MarkDiverted gives the reason Diversion to the leg of an INVITE.
func MarkDiverted(m *sipmsg.Message) {
	l := LegOf(m)
	l.Reason = Diversion
	SetLeg(m, l)
}
