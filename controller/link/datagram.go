package link

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"hash"
	"sync"
)

// A message between engines that takes no link is a datagram: the message as it is,
// and behind its body, where SIP has nothing to say (RFC 3261 §18.3), the seal:
//
//	mark   4 bytes
//	To     4 bytes, From 4 bytes, Epoch 8 bytes, as in a frame
//	MAC    16 bytes of HMAC-SHA256 over all of the above
//
// So whoever looks at the network sees plain SIP, and nobody outside can speak for
// an engine. No phone ever sees a seal.
const (
	sealMark = "\x00bw\x01"
	macLen   = 16
	sealLen  = len(sealMark) + 4 + 4 + 8 + macLen

	// MaxDatagram is the longest message, in bytes, that a datagram carries with its
	// seal, over IPv4 as over IPv6.
	MaxDatagram = 65507 - sealLen
)

// Seals makes and opens the seals of one cluster. It is safe for concurrent use.
type Seals struct{ macs sync.Pool }

// NewSeals returns those of a cluster with a secret.
func NewSeals(clusterID string, secret []byte) *Seals {
	derive := hmac.New(sha256.New, secret)
	derive.Write([]byte("bellwether datagram\x00" + clusterID))
	key := derive.Sum(nil)
	s := &Seals{}
	s.macs.New = func() any { return hmac.New(sha256.New, key) }
	return s
}

func (s *Seals) mac(b []byte) []byte {
	m := s.macs.Get().(hash.Hash)
	defer s.macs.Put(m)
	m.Reset()
	m.Write(b)
	return m.Sum(nil)[:macLen]
}

// Append appends f, a message from one engine to another, as a datagram.
func (s *Seals) Append(dst []byte, f *SIP) []byte {
	begin := len(dst)
	dst = append(append(dst, f.Raw...), sealMark...)
	dst = binary.BigEndian.AppendUint32(dst, f.To)
	dst = binary.BigEndian.AppendUint32(dst, f.From)
	dst = binary.BigEndian.AppendUint64(dst, f.Epoch)
	return append(dst, s.mac(dst[begin:])...)
}

// Sealed reports whether a datagram claims to be from an engine.
func Sealed(datagram []byte) bool {
	at := len(datagram) - sealLen
	return at > 0 && bytes.HasPrefix(datagram[at:], []byte(sealMark))
}

// Open takes a datagram of an engine apart; Raw is a part of it. It is false for
// everything that Append of the same cluster did not write.
func (s *Seals) Open(datagram []byte) (SIP, bool) {
	if !Sealed(datagram) {
		return SIP{}, false
	}
	signed := datagram[:len(datagram)-macLen]
	if subtle.ConstantTimeCompare(s.mac(signed), datagram[len(signed):]) != 1 {
		return SIP{}, false
	}
	raw := signed[:len(datagram)-sealLen]
	c := cursor{b: signed[len(raw)+len(sealMark):]}
	f := SIP{Raw: raw[:len(raw):len(raw)]}
	f.To, f.From, f.Epoch = c.u32(), c.u32(), c.u64()
	return f, f.To != 0 && f.From != 0
}
