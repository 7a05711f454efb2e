package cx

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss/aka"
)

// The values of SIP-Authentication-Scheme (TS 29.229 §6.3.9).
const (
	SchemeAKA     = "Digest-AKAv1-MD5"
	SchemeDigest  = "SIP Digest"
	SchemeUnknown = "Unknown" // the HSS chooses
)

// MaxVectors is the most vectors that are put into an MAA, or taken from one.
const MaxVectors = 5

const maxName = 255 // bytes of a private identity or a realm

// AuthData is the content of a Multimedia-Auth-Answer: vectors, or an MD5 HA1 with
// its realm.
type AuthData struct {
	IMPI       string
	Vectors    []aka.Vector // in the order of their use
	Realm, HA1 string
}

// String shows no secret.
func (d AuthData) String() string { return fmt.Sprintf("{%s, %d vectors}", d.IMPI, len(d.Vectors)) }

// AVPs returns the AVPs of the answer.
func (d AuthData) AVPs() diameter.AVPs {
	avps := diameter.AVPs{diameter.UserName.Text(d.IMPI), diameter.SIPNumberAuthItems.Uint32(uint32(max(len(d.Vectors), 1)))}
	if len(d.Vectors) == 0 {
		return append(avps, diameter.SIPAuthDataItem.Group(
			diameter.SIPAuthenticationScheme.Text(SchemeDigest),
			diameter.SIPDigestAuthenticate.Group(diameter.DigestRealm.Text(d.Realm),
				diameter.DigestAlgorithm.Text("MD5"), diameter.DigestQoP.Text("auth"), diameter.DigestHA1.Text(d.HA1))))
	}
	for i, v := range d.Vectors {
		avps = append(avps, diameter.SIPAuthDataItem.Group(
			diameter.SIPItemNumber.Uint32(uint32(i+1)), diameter.SIPAuthenticationScheme.Text(SchemeAKA),
			diameter.SIPAuthenticate.Bytes(slices.Concat(v.RAND[:], v.AUTN[:])), diameter.SIPAuthorization.Bytes(v.XRES),
			diameter.ConfidentialityKey.Bytes(v.CK[:]), diameter.IntegrityKey.Bytes(v.IK[:])))
	}
	return avps
}

// ParseMAA reads a successful answer, and skips the items that are malformed or of
// other schemes. The result shares no memory with the message.
func ParseMAA(m *diameter.Message) (AuthData, error) {
	d := AuthData{IMPI: m.Text(diameter.UserName)}
	var items []diameter.AVPs
	for item := range m.All(diameter.SIPAuthDataItem) {
		items = append(items, item.Group())
	}
	slices.SortStableFunc(items, func(a, b diameter.AVPs) int {
		return cmp.Compare(a.Uint32(diameter.SIPItemNumber), b.Uint32(diameter.SIPItemNumber))
	})
	for _, item := range items[:min(len(items), MaxVectors)] {
		switch item.Text(diameter.SIPAuthenticationScheme) {
		case SchemeAKA:
			d.addVector(item)
		case SchemeDigest:
			d.setDigest(item.Group(diameter.SIPDigestAuthenticate))
		}
	}
	if len(d.Vectors) == 0 && d.HA1 == "" || len(d.IMPI) > maxName {
		return AuthData{}, errors.New("the MAA has no valid data for " + SchemeAKA + " or " + SchemeDigest)
	}
	return d, nil
}

func (d *AuthData) addVector(item diameter.AVPs) {
	nonce, xres := item.Bytes(diameter.SIPAuthenticate), item.Bytes(diameter.SIPAuthorization)
	ck, ik := item.Bytes(diameter.ConfidentialityKey), item.Bytes(diameter.IntegrityKey)
	if len(nonce) == 32 && len(xres) >= 4 && len(xres) <= 16 && len(ck) == 16 && len(ik) == 16 { // TS 33.102 §6.3.7
		d.Vectors = append(d.Vectors, aka.Vector{
			RAND: [16]byte(nonce), AUTN: [16]byte(nonce[16:]), XRES: slices.Clone(xres), CK: [16]byte(ck), IK: [16]byte(ik),
		})
	}
}

func (d *AuthData) setDigest(digest diameter.AVPs) {
	ha1, err := hex.DecodeString(digest.Text(diameter.DigestHA1))
	realm := digest.Text(diameter.DigestRealm)
	breaksHeader := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' }
	if err == nil && len(ha1) == 16 && len(realm) <= maxName && !strings.ContainsFunc(realm, breaksHeader) {
		d.Realm, d.HA1 = realm, hex.EncodeToString(ha1)
	}
}
