package bridge

import (
	"cmp"
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/stream"
)

// Source says where a session description has come from. With the zero value, only the
// addresses in the description count.
type Source struct {
	Hop      netip.Addr // has sent the message: the SIP server, or the phone
	Asserted netip.Addr // of private.Source
	Contact  netip.Addr
}

// SourceOf returns the source of a message that was received from hop.
func SourceOf(m *sipmsg.Message, hop netip.Addr) Source {
	uri, _ := sipmsg.ParseURI(dialog.Contact(m))
	contact, _ := uri.HostPort()
	return Source{Hop: hop, Asserted: sdp.Source(m), Contact: contact.Addr().Unmap()}
}

// signalling returns the address of the peer's SIP, as far as a user agent can know it.
func (s Source) signalling(d stream.Destinations) netip.Addr {
	switch {
	case s.Hop != d.Own && d.IsNode(s.Hop) && (s.Asserted.IsValid() || d.IsNode(d.Own)):
		return cmp.Or(s.Asserted, s.Hop) // our own P-CSCF, which states it to a node's address
	case s.Contact.IsValid() && !state.IsPrivate(s.Contact) && !d.IsLocal(s.Contact):
		return s.Contact // a proxy, or the phone itself, writes the address of a NAT there
	}
	return s.Hop
}
