package private

import (
	"net/url"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// Trunk is what an INVITE or its response says about the outside party. Each field is one value of
// Bellwether-Trunk.
type Trunk struct {
	Name      string // of the trunk that the message came from; it may end in Outgoing
	Emergency bool
	Numbers   string // begins with NumbersPrefix; see cdr.Numbers
	Callback  bool   // of a PSAP (RFC 7090)
	Phone     Phone  // that is called back
}

// Phone is the one that has made an emergency call. The zero value stands for all of its user's.
type Phone struct {
	Contact string // of that call
	Called  int64  // when, in Unix milliseconds
	Route   string `cbor:",omitempty"` // its route set towards the phone, separated by commas
	Former  bool   `cbor:",omitempty"` // its number has another holder by now
}

const (
	// Outgoing follows the trunk's name in the INVITE that continues an outgoing call after a transfer.
	Outgoing = ";outgoing"
	// NumbersPrefix begins Trunk.Numbers.
	NumbersPrefix = ";numbers="

	emergencyMark  = ";sos"
	callbackPrefix = ";callback="
	formerMark     = "&former"
)

// TrunkOf reads a message. Name and Numbers share its memory.
func TrunkOf(m *sipmsg.Message) (t Trunk) {
	for value := range m.Named(trunkHeader) {
		switch {
		case value == emergencyMark:
			t.Emergency = true
		case strings.HasPrefix(value, NumbersPrefix):
			if t.Numbers == "" {
				t.Numbers = value
			}
		case strings.HasPrefix(value, callbackPrefix):
			if !t.Callback {
				t.Callback, t.Phone = true, parsePhone(value[len(callbackPrefix):])
			}
		case t.Name == "":
			t.Name = value
		}
	}
	return t
}

func parsePhone(value string) (p Phone) {
	called, escaped, _ := strings.Cut(value, "/")
	contact, route, _ := strings.Cut(escaped, "?")
	route, p.Former = strings.CutSuffix(route, formerMark)
	p.Called, _ = strconv.ParseInt(called, 10, 64) // without either, all phones ring
	p.Contact, _ = url.QueryUnescape(contact)
	p.Route, _ = url.QueryUnescape(route)
	return p
}

func (p Phone) format() string {
	value := strconv.FormatInt(p.Called, 10) + "/" + url.QueryEscape(p.Contact)
	if p.Route != "" || p.Former {
		value += "?" + url.QueryEscape(p.Route)
	}
	if p.Former {
		value += formerMark
	}
	return value
}

// AddTo adds the fields that are set. A message must get the name first, where earlier releases
// look for it.
func (t Trunk) AddTo(m *sipmsg.Message) {
	if t.Name != "" {
		m.AddNamed(trunkHeader, t.Name)
	}
	if t.Emergency {
		m.AddNamed(trunkHeader, emergencyMark)
	}
	if t.Numbers != "" {
		m.AddNamed(trunkHeader, t.Numbers)
	}
	if t.Callback {
		m.AddNamed(trunkHeader, callbackPrefix+t.Phone.format())
	}
}

// SetTrunk replaces all that a message says. The zero value removes it.
func SetTrunk(m *sipmsg.Message, t Trunk) {
	m.RemoveNamed(trunkHeader)
	t.AddTo(m)
}
