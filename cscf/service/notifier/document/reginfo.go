package document

import (
	"encoding/xml"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
)

// ContactEvent is what last happened to a contact (RFC 3680 §4.7.1).
type ContactEvent string

// The first three events leave a contact active; the others terminate it.
const (
	Registered   ContactEvent = "registered"
	Created      ContactEvent = "created" // registered implicitly
	Refreshed    ContactEvent = "refreshed"
	Expired      ContactEvent = "expired"
	Unregistered ContactEvent = "unregistered"
	Deactivated  ContactEvent = "deactivated" // the phone should register again
	Rejected     ContactEvent = "rejected"    // the phone should not
)

// Registration is an address-of-record with its contacts.
type Registration struct {
	AOR      string
	Contacts []Contact
}

// Contact is a binding of a Registration.
type Contact struct {
	Key     string // tells the contacts of a registration apart, in every document alike
	URI     string
	Params  sipmsg.Params // of the Contact header
	Event   ContactEvent
	Expires time.Duration
}

func (c Contact) active() bool {
	return c.Event == Registered || c.Event == Created || c.Event == Refreshed
}

// Reginfo returns a registration information document (RFC 3680 §5).
func Reginfo(version uint32, registrations []Registration) []byte {
	b := fmt.Appendf([]byte(xml.Header), `<reginfo xmlns="urn:ietf:params:xml:ns:reginfo" version="%d" state="full">`, version)
	for _, r := range registrations {
		state := "terminated"
		if slices.ContainsFunc(r.Contacts, Contact.active) {
			state = "active"
		}
		b = fmt.Appendf(b, `<registration aor="%s" id="%x" state="%s">`, escape(r.AOR), elementID(r.AOR), state)
		for _, c := range r.Contacts {
			b = c.append(b, r.AOR)
		}
		b = append(b, "</registration>"...)
	}
	return append(b, "</reginfo>\n"...)
}

func (c Contact) append(b []byte, aor string) []byte {
	state, expires := "terminated", time.Duration(0)
	if c.active() {
		state, expires = "active", max(c.Expires, 0)
	}
	b = fmt.Appendf(b, `<contact id="%x" state="%s" event="%s" expires="%d"`,
		elementID(aor+" "+c.Key), state, escape(string(c.Event)), expires/time.Second)
	if q, ok := c.Params.Value("q"); ok {
		b = fmt.Appendf(b, ` q="%s"`, escape(q))
	}
	b = fmt.Appendf(b, "><uri>%s</uri>", escape(c.URI))
	for name, value := range c.Params.Without("q").All() {
		b = fmt.Appendf(b, `<unknown-param name="%s">%s</unknown-param>`, escape(name), escape(value))
	}
	return append(b, "</contact>"...)
}

func elementID(key string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(key))
	return h.Sum64()
}
