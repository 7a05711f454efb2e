package scscf

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// target is one phone of a public identity.
type target struct {
	party
	identity string // canonical
}

const (
	// targetParam is the URI parameter that holds a sealed target. It is that of a
	// GRUU (RFC 5627), which phones know to keep.
	targetParam = "gr"
	// targetLifetime bounds for how long an anonymous caller can be called back.
	targetLifetime = 10 * time.Minute

	targetHeaderSize = 4 + 8 + 1 // expiry, binding, public
	targetPadding    = 32        // hides the length of the identity
)

var targetEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// targetSealer encrypts targets, so that every S-CSCF of the cluster can read
// them without state, and no phone can.
type targetSealer struct{ aead cipher.AEAD }

func newTargetSealer(secret []byte) targetSealer {
	key := must(hkdf.Key(sha256.New, secret, nil, "bellwether transfer target", 32))
	return targetSealer{must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(key))))}
}

// seal returns the value of targetParam for a target.
func (s targetSealer) seal(t target, now time.Time) string {
	plain := make([]byte, targetHeaderSize+(len(t.identity)/targetPadding+1)*targetPadding)
	binary.BigEndian.PutUint32(plain, uint32(now.Add(targetLifetime).Unix()))
	binary.BigEndian.PutUint64(plain[4:], t.Binding)
	if t.Public {
		plain[12] = 1
	}
	copy(plain[targetHeaderSize:], t.identity)
	return targetEncoding.EncodeToString(s.aead.Seal(nil, nil, plain, nil))
}

// open reads the target in a URI; false if it has none that is genuine and unexpired.
func (s targetSealer) open(uri string, now time.Time) (target, bool) {
	_, sealed := cutTarget(uri)
	if sealed == "" {
		return target{}, false
	}
	raw, err := targetEncoding.DecodeString(strings.ToLower(sealed))
	if err != nil {
		return target{}, false
	}
	plain, err := s.aead.Open(nil, nil, raw, nil)
	if err != nil || len(plain) < targetHeaderSize || now.Unix() > int64(binary.BigEndian.Uint32(plain)) {
		return target{}, false
	}
	p := party{Binding: binary.BigEndian.Uint64(plain[4:]), Public: plain[12] == 1}
	return target{p, strings.TrimRight(string(plain[targetHeaderSize:]), "\x00")}, true
}

// withTarget adds a sealed target to a URI without headers.
func withTarget(uri, sealed string) string { return uri + ";" + targetParam + "=" + sealed }

// cutTarget splits a URI into the value of its targetParam and the rest.
func cutTarget(uri string) (rest, sealed string) {
	if !strings.Contains(uri, ";"+targetParam+"=") {
		return uri, ""
	}
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return uri, ""
	}
	sealed, _ = u.Params.Value(targetParam)
	u.Params = u.Params.Without(targetParam)
	return u.String(), sealed
}
