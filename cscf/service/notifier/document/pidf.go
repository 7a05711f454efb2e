package document

import (
	"encoding/xml"
	"fmt"
	"slices"
)

const pidfNamespace = "urn:ietf:params:xml:ns:pidf"

// Presence is a published document, as XML fragments that declare their own namespaces.
type Presence struct {
	Tuples []Tuple `cbor:"1,keyasint,omitempty"`
	Rest   string  `cbor:"2,keyasint,omitempty"` // notes and extensions, such as the person of RFC 4479
}

// Tuple is a tuple element (RFC 3863 §4.1.2).
type Tuple struct {
	ID  string `cbor:"1,keyasint"`
	XML string `cbor:"2,keyasint"`
}

// Compose merges publications, given newest first: the tuples of all, the newest for each
// id, and the notes and extensions of the newest publication that has any.
func Compose(published []Presence) Presence {
	var out Presence
	for _, p := range published {
		for _, t := range p.Tuples {
			if !slices.ContainsFunc(out.Tuples, func(newer Tuple) bool { return newer.ID == t.ID }) {
				out.Tuples = append(out.Tuples, t)
			}
		}
		if out.Rest == "" {
			out.Rest = p.Rest
		}
	}
	return out
}

// PIDF returns the presence document of a user (RFC 3863). An unregistered user is closed,
// whatever was published; a registered one without a published tuple is open.
func PIDF(entity string, registered bool, p Presence) []byte {
	basic := "open"
	if !registered {
		basic, p = "closed", Presence{}
	}
	b := fmt.Appendf([]byte(xml.Header), `<presence xmlns="%s" entity="%s">`, pidfNamespace, escape(entity))
	if len(p.Tuples) == 0 {
		b = fmt.Appendf(b, `<tuple id="registration"><status><basic>%s</basic></status><contact>%s</contact></tuple>`,
			basic, escape(entity))
	}
	for _, t := range p.Tuples {
		b = append(b, t.XML...)
	}
	return append(append(b, p.Rest...), "</presence>\n"...)
}
