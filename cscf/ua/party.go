package ua

import (
	"cmp"
	"net/url"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	maxPartyName = 64  // characters
	maxPartyURI  = 256 // bytes
)

// Party is who the peer says is at its end of a dialog. Its CBOR keys are stored.
type Party struct {
	URI     string `cbor:"1,keyasint,omitempty"` // an address-of-record; "": none was stated
	Name    string `cbor:"2,keyasint,omitempty"`
	Private bool   `cbor:"3,keyasint,omitempty"` // neither may be shown to the user (RFC 3323)
}

// UserOf returns the user or the number of a URI, without escapes.
func UserOf(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	user, _ := url.PathUnescape(u.User)
	return user
}

// Same reports whether two identities of one SIP system name one party. The hosts do not count,
// since a PBX writes any of its names there. Names do: extensions may share a caller ID.
func (p Party) Same(q Party) bool {
	return UserOf(p.URI) == UserOf(q.URI) && (p.Name == q.Name || p.Name == "" || q.Name == "")
}

func partyAt(a sipmsg.NameAddr) Party {
	u, err := sipmsg.ParseURI(a.URI)
	if err != nil || u.User == "" || len(a.URI) > maxPartyURI {
		return Party{}
	}
	return Party{URI: u.AOR(), Name: dialog.Name(a.Display, maxPartyName), Private: strings.EqualFold(u.Host, "anonymous.invalid")}
}

// asserted returns the party of P-Asserted-Identity (RFC 3325, RFC 5876), where a SIP URI
// counts before a tel URI, or else that of Remote-Party-ID.
func asserted(m *sipmsg.Message) (p Party) {
	for element := range m.Elements(sipmsg.PAssertedIdentity) {
		a, _ := sipmsg.ParseNameAddr(element)
		other := partyAt(a)
		if other.URI != "" && !strings.HasPrefix(p.URI, "sip:") {
			p, other = other, p
		}
		p.Name = cmp.Or(p.Name, other.Name)
	}
	for element := range sipmsg.SplitElements(named(m, "Remote-Party-ID")) {
		a, _ := sipmsg.ParseNameAddr(element)
		privacy, _ := a.Params.Value("privacy")
		p = cmp.Or(p, partyAt(a))
		p.Private = p.Private || privacy != "" && !strings.EqualFold(sipmsg.Unquote(privacy), "off")
	}
	return p
}

// after returns the party after a message of the peer in a dialog. A request with another URI in
// From also changes the dialog (RFC 4916 §4.4.2).
func (p Party) after(m *sipmsg.Message, d *dialog.Dialog) Party {
	stated := asserted(m)
	if from, _ := m.From(); m.IsRequest() {
		if changed := partyAt(from); changed.URI != "" && changed.URI != partyAt(sipmsg.NameAddr{URI: d.RemoteURI()}).URI {
			d.To, stated = strings.Clone(from.URI), cmp.Or(stated, changed)
		}
	}
	if stated.URI == p.URI {
		stated.Name = cmp.Or(stated.Name, p.Name)
	}
	if stated.URI != "" {
		p = stated
	}
	p.Private = p.Private || stated.Private || m.WithholdsIdentity()
	return p
}

// Party returns the connected party; before the answer, that of the early dialog that spoke last.
func (s *Session) Party() Party { return s.state.Party }

// identify takes the party from a target refresh request or its 2xx, and reports a change.
func (s *Session) identify(m *sipmsg.Message, d *dialog.Dialog) (changed bool) {
	before := s.state.Party
	if d == &s.state.Dialog {
		s.state.Party = before.after(m, d)
	} else if e := s.earlyOf(d.RemoteTag); e != nil && s.state.Phase == Early {
		e.party = e.party.after(m, d)
		s.state.Party = e.party
	}
	return s.state.Party != before
}
