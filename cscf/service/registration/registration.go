// Package registration has the rules of a SIP registrar (RFC 3261 §10.3, RFC 5626 §6): what a
// REGISTER asks for, and what that makes of a user's contacts. The S-CSCF and the PN share it.
//
// It is pure: it authenticates nobody, stores nothing, and sends nothing.
//
// Invariant: the order of the contacts in a REGISTER makes no difference. Failure mode: a
// REGISTER that is refused changes nothing, and its Refusal says why.
package registration

import (
	"fmt"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Rules are the limits of one registrar.
type Rules struct {
	// The lifetime of a contact that asks for none, the shortest, and the longest.
	Default, Min, Max time.Duration
	MaxContacts       int
	// Ours reports whether a URI is an address of the registrar's own, which is no phone.
	Ours func(sipmsg.URI) bool
}

// Refusal is the response to a REGISTER that is not granted, with its cause.
type Refusal struct {
	Status int
	Reason string // "": the usual phrase
	Cause  string // for the operator; the phone is not told

	header sipmsg.Header // of the response, if value is not empty
	value  string
}

// Refuse formats the cause, in which text from a phone takes the verb %q.
func Refuse(status int, reason, format string, args ...any) *Refusal {
	return &Refusal{Status: status, Reason: reason, Cause: fmt.Sprintf(format, args...)}
}

// With adds a header to the response.
func (no *Refusal) With(h sipmsg.Header, value string) *Refusal {
	no.header, no.value = h, value
	return no
}

// Edit writes the header of With into the response.
func (no *Refusal) Edit(resp *sipmsg.Message) {
	if no.value != "" {
		resp.Set(no.header, no.value)
	}
}

// Lists reports whether a header of option tags has one.
func Lists(m *sipmsg.Message, h sipmsg.Header, option string) bool {
	for v := range m.Elements(h) {
		if strings.EqualFold(strings.TrimSpace(v), option) {
			return true
		}
	}
	return false
}

// Unsupported lists the options of Require that a registrar here does not know
// (RFC 3261 §8.2.2.3).
func Unsupported(m *sipmsg.Message) string {
	var list []string
	for option := range m.Elements(sipmsg.Require) {
		if !strings.EqualFold(option, "path") && !strings.EqualFold(option, "outbound") {
			list = append(list, option)
		}
	}
	return strings.Join(list, ", ")
}
