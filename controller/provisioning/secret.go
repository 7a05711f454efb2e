package provisioning

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
)

// Algorithms are the digest algorithms that a password is stored for, and the value
// of a flag. None means both.
type Algorithms []digest.Algorithm

// Set adds those of a list such as "MD5,SHA-256".
func (a *Algorithms) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		i := slices.IndexFunc(digest.Algorithms, func(s digest.Algorithm) bool { return strings.EqualFold(name, string(s)) })
		if i < 0 {
			return errors.New("write MD5, SHA-256 or both")
		}
		*a = append(*a, digest.Algorithms[i])
	}
	return nil
}

// AlgorithmsOf returns those that a subscriber's password is stored for.
func AlgorithmsOf(s api.Subscriber) (a Algorithms) {
	for _, name := range s.Algorithms {
		a = append(a, digest.Algorithm(name))
	}
	return a
}

// String is the reverse of Set.
func (a *Algorithms) String() string {
	var names []string
	for _, s := range *a {
		names = append(names, string(s))
	}
	return strings.Join(names, ",")
}

// Type names such a flag's value.
func (*Algorithms) Type() string { return "algorithms" }

// Credentials turns a password into what is stored of it.
func (a Algorithms) Credentials(impi, realm, password string) api.Credentials {
	var c api.Credentials
	if len(a) == 0 || slices.Contains(a, digest.MD5) {
		c.MD5 = digest.HA1(digest.MD5, impi, realm, password)
	}
	if len(a) == 0 || slices.Contains(a, digest.SHA256) {
		c.SHA256 = digest.HA1(digest.SHA256, impi, realm, password)
	}
	return c
}

// SetPassword gives s the hashes of a password for both digest user names: its IMPI,
// and its IMPI without "@domain". IMPI and Realm of s must be set.
func (a Algorithms) SetPassword(s *api.NewSubscriber, password string) {
	s.HA1 = a.Credentials(s.IMPI, s.Realm, password)
	s.ShortHA1 = a.Credentials(api.ShortName(s.IMPI), s.Realm, password)
}

// otherFingerprints returns those of the hashes that SetPassword leaves out.
func (a Algorithms) otherFingerprints(s api.NewSubscriber, password string) (all []string) {
	for _, other := range digest.Algorithms {
		if len(a) == 0 || slices.Contains(a, other) {
			continue
		}
		for _, name := range []string{s.IMPI, api.ShortName(s.IMPI)} {
			all = append(all, state.Fingerprint(digest.HA1(other, name, s.Realm, password)))
		}
	}
	return all
}

// RealmOf is the realm of an IMPI, user@realm.
func RealmOf(impi string) string {
	_, realm, _ := strings.Cut(impi, "@")
	return realm
}

// DefaultAMF has the separation bit set, as LTE and IMS operators have it
// (TS 33.102 Annex H).
const DefaultAMF = api.DefaultAMF

// USIM is what an operator writes of a USIM: hex digits, in any letter case.
type USIM struct {
	K       string
	OPc, OP string // one of them
	AMF     string // empty: DefaultAMF
}

// OPcOrOP reads what is written for OPc: its digits, or OP= and the operator's OP.
func OPcOrOP(text string) (opc, op string) {
	text = strings.TrimSpace(text)
	name, value, ok := strings.Cut(text, "=")
	switch name = strings.ToUpper(strings.TrimSpace(name)); {
	case ok && name == "OP":
		return "", strings.TrimSpace(value)
	case ok && name == "OPC":
		return strings.TrimSpace(value), ""
	}
	return text, ""
}

// Keys reads the text. Its error is one line that says what to write, and
// nothing of the secrets.
func (u USIM) Keys(impi string) (*api.AKA, error) {
	wrong := func(format string, args ...any) (*api.AKA, error) {
		return nil, fmt.Errorf(format, args...)
	}
	k, ok := Key(u.K)
	switch {
	case u.K == "":
		return wrong("K of the USIM of %s is missing; write its 32 hex digits", impi)
	case !ok:
		return wrong("K of the USIM of %s is malformed; write 32 hex digits", impi)
	case u.OPc == "" && u.OP == "":
		return wrong("OPc of the USIM of %s is missing; write its 32 hex digits, or OP", impi)
	case u.OPc != "" && u.OP != "":
		return wrong("the USIM of %s has both OPc and OP; give one of them", impi)
	}
	name, text := "OPc", u.OPc
	if u.OP != "" {
		name, text = "OP", u.OP
	}
	opc, ok := Key(text)
	if !ok {
		return wrong("%s of the USIM of %s is malformed; write 32 hex digits", name, impi)
	}
	if u.OP != "" {
		opc = aka.OPc(k, opc)
	}
	amf, err := AMF(u.AMF)
	if err != nil {
		return nil, err
	}
	return &api.AKA{K: hex.EncodeToString(k[:]), OPc: hex.EncodeToString(opc[:]), AMF: amf}, nil
}

// AMF checks an AMF, which is no secret.
func AMF(text string) (string, error) {
	b, err := hex.DecodeString(cmp.Or(text, DefaultAMF))
	if err != nil || len(b) != 2 {
		return "", fmt.Errorf("AMF %q is malformed; write 4 hex digits, such as %s", text, DefaultAMF)
	}
	return hex.EncodeToString(b), nil
}

// Key reads K, OPc or OP: 16 bytes.
func Key(text string) (aka.Key, bool) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(aka.Key{}) {
		return aka.Key{}, false
	}
	return aka.Key(b), true
}

// ParseUSIM reads K=HEX and OPc=HEX or OP=HEX, white space between them.
func ParseUSIM(text string) (u USIM, _ error) {
	for _, f := range strings.Fields(text) {
		name, value, _ := strings.Cut(f, "=")
		dst := map[string]*string{"K": &u.K, "OPC": &u.OPc, "OP": &u.OP}[strings.ToUpper(name)]
		if dst == nil || *dst != "" || value == "" {
			// The text may be a secret: it is not repeated.
			return USIM{}, errors.New("the input holds no keys of a USIM; write K=HEX and OPc=HEX, or K=HEX and OP=HEX")
		}
		*dst = value
	}
	return u, nil
}
