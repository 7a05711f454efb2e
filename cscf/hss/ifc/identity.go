package ifc

import (
	"fmt"
	"strings"

	"bellwether/cscf/sipmsg"
)

// IdentityType tells users from public service identities (PSIs), with its value in XML.
type IdentityType uint8

// The identity types.
const (
	UserIdentity IdentityType = iota
	DistinctPSI
	WildcardedPSI
)

// Identity is a public identity. A PSI must come from Parse or NewPSI.
type Identity struct {
	URI    string // canonical; a wildcarded PSI has a regular expression between two ! (TS 23.003 §13.5)
	Type   IdentityType
	Barred bool

	rest []*element
}

// NewPSI returns a PSI, which is wildcarded if the URI has two exclamation marks.
func NewPSI(uri string) (id Identity, err error) {
	if strings.Count(uri, "!") < 2 {
		id = Identity{Type: DistinctPSI, rest: []*element{node(extension, leaf("IdentityType", 1))}}
		id.URI, err = canonical(uri)
		return id, err
	}
	uri, err = canonicalWildcard(uri)
	ext := node(extension, leaf("IdentityType", 2), leaf("WildcardedPSI", uri))
	return Identity{URI: uri, Type: WildcardedPSI, rest: []*element{ext}}, err
}

func (d *Document) readIdentity(e *element) (id Identity, err error) {
	id = Identity{Barred: e.child("BarringIndication").number() == 1, rest: e.except("BarringIndication", "Identity")}
	uri, wildcard := e.child("Identity"), e.child(extension).child("WildcardedPSI")
	kind := IdentityType(e.child(extension).child("IdentityType").number())
	switch {
	case kind > WildcardedPSI: // a wildcarded user identity, or one of its range
	case wildcard.value() != "":
		id.Type, uri = WildcardedPSI, wildcard
	default:
		id.Type = kind
	}
	impu := e.child(extension).child(extension).child(extension).child("WildcardedIMPU")
	if kind > WildcardedPSI || impu.value() != "" || id.Type == UserIdentity && strings.Count(uri.text, "!") >= 2 {
		d.warn(e, "wildcarded user identities are not supported; %.60q matches only itself", uri.text)
	}
	if id.Type == WildcardedPSI {
		id.URI, err = canonicalWildcard(uri.text)
	} else {
		id.URI, err = canonical(uri.text)
	}
	if err != nil {
		return id, uri.errorf("%v", err)
	}
	return id, nil
}

func canonical(uri string) (string, error) {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User == "" || u.Host == "" && u.Scheme != "tel" {
		return "", fmt.Errorf("%.60q is not an identity such as sip:name@example.org or tel:+15550100", uri)
	}
	return u.AOR(), nil
}

// canonicalWildcard brings the fixed parts of a wildcarded PSI into canonical form.
func canonicalWildcard(uri string) (string, error) {
	const placeholder = "00990099009900991" // valid in a user part and in a number
	bad := fmt.Errorf("%.60q is not a wildcarded PSI such as sip:room-!.*!@example.org", uri)
	first, last := strings.Index(uri, "!"), strings.LastIndex(uri, "!")
	if last <= first+1 || !plainURI(uri) {
		return "", bad
	}
	if _, err := compileName(uri[first+1 : last]); err != nil {
		return "", err
	}
	aor, err := canonical(uri[:first] + placeholder + uri[last+1:])
	if user, _, _ := strings.Cut(aor, "@"); err != nil || strings.Count(user, placeholder) != 1 || strings.Contains(aor, "!") {
		return "", bad
	}
	return strings.Replace(aor, placeholder, uri[first:last+1], 1), nil
}

func (id Identity) element() *element {
	e := node(identityRule.name, flag("BarringIndication", id.Barred), leaf("Identity", id.URI))
	e.add(id.rest...)
	return e
}
