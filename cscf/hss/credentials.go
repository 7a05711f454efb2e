package hss

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/hss/aka"
)

// names reports whether a digest user name means a private identity: it is the
// IMPI, with its domain in any letter case, or the IMPI without "@domain".
func names(username, impi string) bool {
	user, domain, qualified := strings.Cut(username, "@")
	ownUser, ownDomain, _ := strings.Cut(impi, "@")
	return username != "" && user == ownUser && (!qualified || strings.EqualFold(domain, ownDomain))
}

// Accepts reports whether a digest user name is the subscriber's: the IMPI, or
// the IMPI without "@domain". It is false in the answer for a [Stranger].
func (a MultimediaAuthAnswer) Accepts(username string) bool { return names(username, a.IMPI) }

// Offers reports whether a challenge with a digest algorithm is to be sent: a
// hash of that algorithm is stored for either user name.
func (a MultimediaAuthAnswer) Offers(algorithm string) bool {
	return a.HA1[algorithm] != "" || a.ShortHA1[algorithm] != ""
}

// Secret returns the HA1 with which credentials of a digest user name and an
// algorithm are checked; "" if there is none, and always for a [Stranger].
//
// Where only one hash of the algorithm is stored, it is returned for both user
// names: an imported hash does not tell which name it was computed from, and
// credentials of the other name do not match it.
func (a MultimediaAuthAnswer) Secret(username, algorithm string) string {
	if !a.Accepts(username) {
		return ""
	}
	full, short := a.HA1[algorithm], a.ShortHA1[algorithm]
	if full == "" || short != "" && !strings.Contains(username, "@") {
		return short
	}
	return full
}

// Stranger returns the answer for a public identity that is no subscriber's. Its
// schemes are drawn from those of the subscribers by a keyed hash of the identity,
// so the challenges stay the same and do not tell who is a subscriber. No
// credentials match it.
func Stranger(st *state.State, realm, impu string) MultimediaAuthAnswer {
	mac := hmac.New(sha256.New, st.Secret())
	mac.Write([]byte("schemes of a stranger " + impu))
	set := st.SchemesAt(binary.BigEndian.Uint64(mac.Sum(nil)))
	a := MultimediaAuthAnswer{Realm: realm, HA1: state.HA1{}}
	if set&state.DigestMD5 != 0 {
		a.HA1["MD5"] = "unknown"
	}
	if set&state.DigestSHA256 != 0 {
		a.HA1["SHA-256"] = "unknown"
	}
	if set&state.AKAv1 != 0 {
		a.Vector = DecoyVector()
	}
	return a
}

// DecoyVector returns a vector that no SIM accepts.
func DecoyVector() *aka.Vector {
	v := new(aka.Vector)
	for _, b := range [][]byte{v.RAND[:], v.AUTN[:], v.CK[:], v.IK[:]} {
		_, _ = rand.Read(b) // never fails
	}
	v.AUTN[6], v.AUTN[7] = 0x80, 0x00 // the AMF is not encrypted; this is the usual one
	return v
}
