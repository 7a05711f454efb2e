package token

import (
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
)

// packMark begins what is signed of a pack, and the body of no token.
const packMark = 0xff

var packEncoding = base32.NewEncoding(alphabet).WithPadding(base32.NoPadding)

// Pack gives one word of lower-case letters and digits for several tokens. They share one
// signature, and each takes from 2 to 14 bytes.
func (s *Sealer) Pack(tokens []Token) string {
	b := append(make([]byte, 0, 64), packMark)
	for _, t := range tokens {
		size := (bits.Len64(t.Binding) + 7) / 8
		b = binary.AppendUvarint(append(b, byte(size)<<4|byte(t.Mode)&0x0f), uint64(t.Group))
		for i := range size {
			b = append(b, byte(t.Binding>>(8*i)))
		}
	}
	mac := s.signPack(b)
	return packEncoding.EncodeToString(append(b[1:], mac[:]...))
}

// Unpack reads the word of Pack, in any letter case. It is nil for everything that Pack of the
// same cluster and secret did not write.
func (s *Sealer) Unpack(text string) (tokens []Token) {
	b, err := packEncoding.AppendDecode(append(make([]byte, 0, 64), packMark), []byte(strings.ToLower(text)))
	end := len(b) - macSize
	if err != nil || end < 1 {
		return nil
	}
	if mac := s.signPack(b[:end]); subtle.ConstantTimeCompare(mac[:], b[end:]) != 1 {
		return nil
	}
	for b = b[1:end]; len(b) > 0; {
		size := int(b[0] >> 4)
		group, n := binary.Uvarint(b[1:])
		if n <= 0 || 1+n+size > len(b) {
			return nil
		}
		t := Token{Mode: Mode(b[0] & 0x0f), Group: uint32(group)}
		for _, part := range slices.Backward(b[1+n : 1+n+size]) {
			t.Binding = t.Binding<<8 | uint64(part)
		}
		tokens, b = append(tokens, t), b[1+n+size:]
	}
	return tokens
}

func (s *Sealer) signPack(b []byte) [macSize]byte {
	st := s.states.Get().(*state)
	defer s.states.Put(st)
	st.mac.Reset()
	st.mac.Write(b)
	return [macSize]byte(st.mac.Sum(st.sum[:0]))
}
