// Package packet seals and opens ESP packets in transport mode (RFC 4303), with the algorithms and
// keys of TS 33.203, and frames the UDP and IP around them.
//
// It opens no socket and knows no direction, so it serves a handset as well as the P-CSCF.
//
// Nothing is decrypted before its ICV is checked. A bad packet is refused with its cause.
package packet

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"

	"bellwether/cscf/ipsec"
)

// The IP protocol numbers.
const (
	TCP = 6
	UDP = 17
	ESP = 50
)

const (
	headerLen  = 8
	trailerLen = 2 // pad length and next header
	icvLen     = 12
)

var be = binary.BigEndian

// Header is the clear part of an ESP packet.
type Header struct{ SPI, Sequence uint32 }

// ParseHeader returns the header of an ESP packet, or false if the packet is too short.
func ParseHeader(b []byte) (Header, bool) {
	if len(b) < headerLen {
		return Header{}, false
	}
	return Header{be.Uint32(b), be.Uint32(b[4:])}, true
}

var hashes = map[ipsec.Integrity]func() hash.Hash{ipsec.SHA1: sha1.New, ipsec.MD5: md5.New}

var ciphers = map[ipsec.Encryption]func(ck []byte) (cipher.Block, error){
	ipsec.AES:       aes.NewCipher,
	ipsec.TripleDES: func(ck []byte) (cipher.Block, error) { return des.NewTripleDESCipher(slices.Concat(ck, ck[:8])) },
	ipsec.Null:      nil,
}

// Supported returns an error if an algorithm of the set is unknown.
func Supported(s ipsec.Set) error {
	if _, ok := ciphers[s.Ealg]; !ok || hashes[s.Alg] == nil {
		return fmt.Errorf("the algorithms %q and %q are not a supported pair", s.Alg, s.Ealg)
	}
	return nil
}

// cbc is what the standard library's CBC modes implement, for crypto/tls.
type cbc interface {
	cipher.BlockMode
	SetIV([]byte)
}

// Keys is the expanded keys of a set, which its four SAs share. It is not safe for concurrent use.
type Keys struct {
	mac              hash.Hash
	encrypt, decrypt cbc // nil without encryption
	ivLen, align     int
	sum              [sha1.Size]byte
}

// NewKeys expands CK and IK for the algorithms of a set (TS 33.203 annex I).
func NewKeys(s ipsec.Set) (*Keys, error) {
	if err := Supported(s); err != nil {
		return nil, err
	}
	k := &Keys{mac: hmac.New(hashes[s.Alg], s.IK[:]), align: 4} // HMAC itself appends the zeros of SHA-1's key
	if s.Ealg == ipsec.Null {
		return k, nil
	}
	block, err := ciphers[s.Ealg](s.CK[:])
	if err != nil {
		return nil, fmt.Errorf("expand the key of %s: %w", s.Ealg, err)
	}
	k.ivLen, k.align = block.BlockSize(), block.BlockSize()
	iv := make([]byte, k.ivLen) // each packet sets its own
	k.encrypt, k.decrypt = cipher.NewCBCEncrypter(block, iv).(cbc), cipher.NewCBCDecrypter(block, iv).(cbc)
	return k, nil
}

// Seal appends to dst the ESP packet that carries a UDP datagram or TCP segment, with a random IV.
func (k *Keys) Seal(dst []byte, h Header, protocol byte, segment []byte) []byte {
	start := len(dst)
	dst = be.AppendUint32(be.AppendUint32(dst, h.SPI), h.Sequence)
	body := len(dst) + k.ivLen
	dst = append(slices.Grow(dst, k.ivLen)[:body], segment...)
	padding := byte(-(len(segment) + trailerLen) & (k.align - 1))
	for n := range padding {
		dst = append(dst, n+1)
	}
	dst = append(dst, padding, protocol)
	if k.encrypt != nil {
		iv := dst[body-k.ivLen : body]
		_, _ = rand.Read(iv) // never fails
		k.encrypt.SetIV(iv)
		k.encrypt.CryptBlocks(dst[body:], dst[body:])
	}
	return append(dst, k.icv(dst[start:])...)
}

// Open authenticates an ESP packet and decrypts it in place. The drop is empty if it succeeds.
// The SPI and the sequence number are for the caller to check.
func (k *Keys) Open(b []byte) (protocol byte, segment []byte, drop ipsec.Drop) {
	start, end := headerLen+k.ivLen, len(b)-icvLen
	if end < headerLen+trailerLen {
		return 0, nil, ipsec.Malformed
	}
	if !hmac.Equal(b[end:], k.icv(b[:end])) {
		return 0, nil, ipsec.WrongICV
	}
	if end <= start || (end-start)%k.align != 0 {
		return 0, nil, ipsec.Malformed
	}
	body := b[start:end]
	if k.decrypt != nil {
		k.decrypt.SetIV(b[headerLen:start])
		k.decrypt.CryptBlocks(body, body)
	}
	trailer := len(body) - trailerLen
	n := trailer - int(body[trailer])
	if n < 0 {
		return 0, nil, ipsec.Malformed
	}
	return body[trailer+1], body[:n], ""
}

func (k *Keys) icv(b []byte) []byte {
	k.mac.Reset()
	k.mac.Write(b)
	return k.mac.Sum(k.sum[:0])[:icvLen]
}
