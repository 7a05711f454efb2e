package offer

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"bellwether/media/relay/session"
)

const (
	maxKeys = 16  // of one a=crypto
	maxMKI  = 128 // bytes (RFC 4568 §6.1)
)

// Crypto is an a=crypto (RFC 4568): the keys with which its author sends. The zero value is none.
type Crypto struct {
	Tag   uint32
	Suite string
	Keys  []session.IdentifiedKey // several only with an MKI
}

// NewCrypto returns a random key for an offer, of the suite that every peer has.
func NewCrypto() Crypto { return newCrypto(1, "AES_CM_128_HMAC_SHA1_80") }

func newCrypto(tag uint32, suite string) Crypto {
	master := make([]byte, session.KeyLength(suite))
	_, _ = rand.Read(master) // never fails
	return Crypto{tag, suite, []session.IdentifiedKey{{Master: master}}}
}

// ParseCrypto reads the attribute's value (§9.1). It is not valid if malformed or not supported.
func ParseCrypto(value string) Crypto {
	fields := strings.Fields(value)
	if len(fields) < 3 || slices.ContainsFunc(fields[3:], changesSRTP) {
		return Crypto{}
	}
	tag, err := strconv.ParseUint(fields[0], 10, 32)
	keys := readKeys(fields[2], session.KeyLength(fields[1]))
	if err != nil || keys == nil {
		return Crypto{}
	}
	return Crypto{uint32(tag), strings.Clone(fields[1]), keys}
}

// String is the reverse of ParseCrypto. It has the keys, and is not for a log.
func (c Crypto) String() string {
	if !c.Valid() {
		return ""
	}
	keys := make([]string, len(c.Keys))
	for i, k := range c.Keys {
		if keys[i] = "inline:" + base64.StdEncoding.EncodeToString(k.Master); k.MKI != nil {
			keys[i] += fmt.Sprintf("|%d:%d", new(big.Int).SetBytes(k.MKI), len(k.MKI))
		}
	}
	return fmt.Sprintf("%d %s %s", c.Tag, c.Suite, strings.Join(keys, ";"))
}

// Valid reports whether c has a key.
func (c Crypto) Valid() bool { return len(c.Keys) > 0 }

// HasMKI reports whether the author's packets identify their key.
func (c Crypto) HasMKI() bool { return c.Valid() && c.Keys[0].MKI != nil }

// Answer returns the answer to c. It keeps the key of our last description if that fits, since
// some phones cannot change keys during a call.
func (c Crypto) Answer(last Crypto) Crypto {
	switch {
	case !c.Valid():
		return Crypto{}
	case c.Suite == last.Suite:
		return Crypto{c.Tag, c.Suite, last.Keys}
	}
	return newCrypto(c.Tag, c.Suite)
}

// RequiresSRTP reports whether the profile is that of SRTP with SDES. With another one, a key
// is optional (RFC 8643).
func (m Media) RequiresSRTP() bool { return m.Proto == "RTP/SAVP" || m.Proto == "RTP/SAVPF" }

// IsRTP reports whether m is plain RTP, or SRTP with a key that is supported.
func (m Media) IsRTP() bool {
	return m.Proto == "RTP/AVP" || m.Proto == "RTP/AVPF" || m.RequiresSRTP() && m.Crypto.Valid()
}

// Accepts reports whether the encryption of an answer fits the offer m (RFC 4568 §7.1.3).
func (m Media) Accepts(answer Media) bool {
	if m.Crypto.Valid() && answer.Crypto.Valid() {
		return m.Crypto.Suite == answer.Crypto.Suite
	}
	return !m.RequiresSRTP() && !answer.RequiresSRTP()
}

// changesSRTP reports whether a session parameter is more than a hint, a default or an
// optional extension (RFC 4568 §6.3).
func changesSRTP(parameter string) bool {
	p := strings.ToUpper(parameter)
	return p != "KDR=0" && p != "FEC_ORDER=FEC_SRTP" && !strings.HasPrefix(p, "WSH=") && !strings.HasPrefix(p, "-")
}

// readKeys reads key parameters such as "inline:KEY|2^31|1:4;inline:KEY|2:4", whose keys
// have size bytes. It returns nil unless all are valid.
func readKeys(text string, size int) (keys []session.IdentifiedKey) {
	for parameter := range strings.SplitSeq(text, ";") {
		info, inline := strings.CutPrefix(parameter, "inline:")
		encoded, rest, _ := strings.Cut(info, "|")
		master, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
		mki, ok := readMKI(rest)
		ambiguous := slices.ContainsFunc(keys, func(k session.IdentifiedKey) bool { return len(k.MKI) != len(mki) || bytes.Equal(k.MKI, mki) })
		if !inline || err != nil || size == 0 || len(master) != size || !ok || ambiguous || len(keys) == maxKeys {
			return nil
		}
		keys = append(keys, session.IdentifiedKey{MKI: mki, Master: master})
	}
	return keys
}

// readMKI reads what follows a key: a lifetime and an MKI, both optional.
func readMKI(text string) (mki []byte, ok bool) {
	text, length, found := strings.Cut(text, ":")
	if !found {
		return nil, true
	}
	size, err := strconv.Atoi(length)
	if err != nil || size < 1 || size > maxMKI || len(text) > 3*maxMKI {
		return nil, false
	}
	value, ok := new(big.Int).SetString(text[strings.LastIndexByte(text, '|')+1:], 10)
	if !ok || value.Sign() < 0 || value.BitLen() > 8*size {
		return nil, false
	}
	return value.FillBytes(make([]byte, size)), true
}
