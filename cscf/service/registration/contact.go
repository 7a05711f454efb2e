package registration

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Contact is one phone of a user: an address and how to get there. Its strings
// are its own.
type Contact struct {
	Set     int    // implicit registration set that it serves
	URI     string // as registered
	Params  string // of the Contact header, less expires
	Q       int    // thousandths
	CallID  string
	CSeq    uint32
	Expires time.Time
	Path    []string

	// Outbound: one of several flows of an instance (RFC 5626), told apart by its
	// reg-id.
	Outbound bool
	Since    time.Time // of the REGISTER that set it
}

// Limits of what a phone may have stored, in bytes.
const (
	maxContactURI    = 1024
	maxContactParams = 1024
	MaxCallID        = 512
	MaxPath          = 8 // entries
)

// maxWishes bounds the contacts of one REGISTER: comparing them costs their
// square.
func (c Rules) maxWishes() int { return max(32, 2*c.MaxContacts) }

// Wish is what a REGISTER asks for one contact.
type Wish struct {
	Contact
	Lifetime time.Duration // 0: remove

	// SIM says that a SIM has authenticated the REGISTER, and Password that its user has a password too.
	SIM, Password bool
}

// Wishes reads the contacts of a REGISTER; all means "*", that every contact
// shall be removed (RFC 3261 §10.3).
func (c Rules) Wishes(m *sipmsg.Message) (list []Wish, all bool, no *Refusal) {
	otherwise := c.Default
	header := otherwise
	if v, ok := m.Value(sipmsg.Expires); ok {
		header = Lifetime(v, header)
	}
	outbound, flows := Lists(m, sipmsg.Supported, "outbound"), 0
	for v := range m.Elements(sipmsg.Contact) {
		if strings.TrimSpace(v) == "*" {
			if all {
				return nil, false, misusedWildcard()
			}
			all = true
			continue
		}
		a, err := sipmsg.ParseNameAddr(v)
		if err != nil {
			return nil, false, Refuse(400, "Malformed Contact", "the Contact %.100q is malformed", v)
		}
		u, err := sipmsg.ParseURI(a.URI)
		switch {
		case err != nil || u.Scheme != "sip" && u.Scheme != "sips":
			return nil, false, Refuse(400, "Unusable Contact", "the Contact %.100q is not a SIP URI", a.URI)
		case len(a.URI) > maxContactURI || len(a.Params) > maxContactParams:
			return nil, false, Refuse(400, "Unusable Contact", "a Contact has more than %d bytes of URI or %d of parameters", maxContactURI, maxContactParams)
		case c.Ours(u):
			return nil, false, Refuse(400, "Unusable Contact", "the Contact %.100q is an address of the cluster, not of the phone", a.URI)
		}
		w := Wish{Contact: Contact{URI: a.URI, Params: string(a.Params.Without("expires")), Q: 1000}, Lifetime: header}
		if text, ok := a.Params.Value("expires"); ok {
			w.Lifetime = Lifetime(text, otherwise)
		}
		if text, ok := a.Params.Value("q"); ok {
			if w.Q, ok = quality(text); !ok {
				return nil, false, Refuse(400, "Malformed q", "the Contact has q=%.20q, which is not a number from 0 to 1", text)
			}
		}
		if reg, ok := a.Params.Value("reg-id"); ok && outbound && a.Params.Has("+sip.instance") {
			if n, err := strconv.ParseUint(reg, 10, 31); err != nil || n == 0 {
				return nil, false, Refuse(400, "Malformed reg-id", "the Contact has reg-id=%.20q, which is not a positive number", reg)
			}
			w.Outbound = true
			if w.Lifetime > 0 {
				flows++
			}
		}
		if list = append(list, w); len(list) > c.maxWishes() {
			return nil, false, Refuse(403, "Too Many Contacts", "the REGISTER has more than %d contacts", c.maxWishes())
		}
	}
	if flows > 1 { // one REGISTER is one flow (RFC 5626 §6)
		return nil, false, Refuse(400, "More Than One Flow", "the REGISTER has more than one Contact with a reg-id")
	}
	if all && (len(list) > 0 || header != 0) {
		return nil, false, misusedWildcard()
	}
	return list, all, nil
}

func misusedWildcard() *Refusal {
	return Refuse(400, "Contact * Not Alone or Without Expires 0", "the REGISTER has Contact: * with another Contact or without Expires: 0")
}

// Lifetime reads delta-seconds; a malformed value means the default (RFC 3261
// §10.3 step 7, §20.19), one that is too large the largest.
func Lifetime(text string, otherwise time.Duration) time.Duration {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return otherwise
	}
	return time.Duration(n) * time.Second
}

// quality reads a q value as thousandths (RFC 3261 §25.1, qvalue).
func quality(text string) (int, bool) {
	whole, part, _ := strings.Cut(text, ".")
	if whole != "0" && whole != "1" || len(part) > 3 {
		return 0, false
	}
	n := 0
	for i := range 3 {
		n *= 10
		if i < len(part) {
			if part[i] < '0' || part[i] > '9' {
				return 0, false
			}
			n += int(part[i] - '0')
		}
	}
	if whole == "1" {
		return 1000, n == 0
	}
	return n, true
}

// Instance is the phone that a contact is an address of, "" if it does not say.
func (a *Contact) Instance() string {
	v, _ := sipmsg.Params(a.Params).Value("+sip.instance")
	return v
}

// same reports whether two contacts are the same phone: by instance and
// reg-id where both are flows of RFC 5626 (§6); by instance where neither is,
// since a phone that does not register flows has only moved, and its
// P-CSCF knows one way to it; else by the URI (RFC 3261 §10.3, §19.1.4).
func (a *Contact) same(b *Contact) bool {
	p, q := sipmsg.Params(a.Params), sipmsg.Params(b.Params)
	i, ok := p.Value("+sip.instance")
	j, also := q.Value("+sip.instance")
	r, _ := p.Value("reg-id")
	s, _ := q.Value("reg-id")
	switch {
	case Emergency(*a) != Emergency(*b):
		return false
	case !ok || !also || a.Outbound != b.Outbound:
	case a.Outbound:
		return i == j && r == s
	case i == j:
		return true
	}
	return SameURI(a.URI, b.URI)
}

// SameURI compares the URIs of two contacts (RFC 3261 §19.1.4). The parameter sos counts
// also if only one has it.
func SameURI(a, b string) bool {
	if a == b {
		return true
	}
	u, err := sipmsg.ParseURI(a)
	if err != nil {
		return false
	}
	v, err := sipmsg.ParseURI(b)
	return err == nil && u.Equal(v) && EmergencyURI(a) == EmergencyURI(b)
}

// Target is the Request-URI that reaches the contact: headers are for other
// places (RFC 3261 §19.1.1).
func (a *Contact) Target() string {
	u, err := sipmsg.ParseURI(a.URI)
	if err != nil || u.Headers == "" {
		return a.URI
	}
	u.Headers = ""
	return u.String()
}

// Header writes a contact as in the 200 to REGISTER.
func (a *Contact) Header(now time.Time) string {
	left := (a.Expires.Sub(now) + time.Second - 1) / time.Second
	return "<" + a.URI + ">" + a.Params + ";expires=" + strconv.Itoa(int(max(left, 0)))
}
