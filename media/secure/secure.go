// Package secure is SRTP and SRTCP (RFC 3711) with a state from which another node can
// continue.
//
// It negotiates no keys, and has no sockets and no clock. A Sender or Receiver is for one
// goroutine, keeps at most MaxSources SSRCs, and allocates only for a new SSRC.
//
// A Sender never encrypts two different packets with one index. The index follows the
// source's sequence number, so Senders that continue from one State give a packet the
// same index, and a later packet a later one. That fails only if the source steps back,
// under the same SSRC, to a number after the State's, and no newer State is stored.
//
// A packet that is malformed, replayed or not authentic is refused.
package secure

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
)

const (
	// MaxSources bounds the SSRCs of one key.
	MaxSources = 32
	// checkpoint is the number of packets after which the State is reported as changed. A
	// State serves for 32,768 packets, so it may lag by three checkpoints.
	checkpoint = 8192
	window     = 128 // packets that may arrive out of order
)

// Suites are the profiles by their names in SDES (RFC 4568, RFC 6188, RFC 7714).
var Suites = map[string]srtp.ProtectionProfile{
	"AES_CM_128_HMAC_SHA1_80": srtp.ProtectionProfileAes128CmHmacSha1_80,
	"AES_CM_128_HMAC_SHA1_32": srtp.ProtectionProfileAes128CmHmacSha1_32,
	"AES_256_CM_HMAC_SHA1_80": srtp.ProtectionProfileAes256CmHmacSha1_80,
	"AES_256_CM_HMAC_SHA1_32": srtp.ProtectionProfileAes256CmHmacSha1_32,
	"AEAD_AES_128_GCM":        srtp.ProtectionProfileAeadAes128Gcm,
	"AEAD_AES_256_GCM":        srtp.ProtectionProfileAeadAes256Gcm,
}

// Key protects one direction.
type Key struct {
	Profile srtp.ProtectionProfile `cbor:"1,keyasint"`
	Master  []byte                 `cbor:"2,keyasint"` // the master key, then the master salt
}

// Equal reports whether two keys are the same.
func (k Key) Equal(other Key) bool {
	return k.Profile == other.Profile && string(k.Master) == string(other.Master)
}

// State is where a Sender or Receiver starts. A new one has only a Key.
type State struct {
	Key     Key      `cbor:"1,keyasint"`
	Sources []Source `cbor:"2,keyasint,omitempty"`
	Control uint32   `cbor:"3,keyasint,omitempty"` // above every SRTCP index that was sent
}

// Source is the position of one SSRC.
type Source struct {
	SSRC   uint32 `cbor:"1,keyasint"`
	Index  int64  `cbor:"2,keyasint"`           // the highest; -1 before the first RTP packet
	Offset uint16 `cbor:"3,keyasint,omitempty"` // a Sender adds it to sequence numbers
}

// estimate returns the index of a sequence number (RFC 3711 §3.3.1).
func (s *Source) estimate(seq uint16) int64 {
	if s.Index < 0 {
		return int64(seq)
	}
	return s.Index + int64(int16(seq-uint16(s.Index)))
}

// Options are needed only where another node may continue.
type Options struct {
	Created int64  // Unix time in seconds, before the key's first use and the same on every node
	Changed func() // State is to be stored again; must not block or call back
}

// IsRTCP reports whether a packet on a multiplexed flow is RTCP (RFC 5761 §4).
func IsRTCP(b []byte) bool { return len(b) >= 8 && b[0]>>6 == 2 && b[1] >= 192 && b[1] < 224 }

// SSRC returns the sender of an RTP or RTCP packet, encrypted or not, and false for any
// other datagram.
func SSRC(b []byte) (uint32, bool) {
	switch {
	case IsRTCP(b):
		return binary.BigEndian.Uint32(b[4:]), true
	case len(b) >= 12 && b[0]>>6 == 2:
		return binary.BigEndian.Uint32(b[8:]), true
	}
	return 0, false
}

// direction is what a Sender and a Receiver have in common.
type direction struct {
	key     Key
	context *srtp.Context
	changed func()
	sources []*source
	rtp     rtp.Header
	rtcp    rtcp.Header
}

type source struct {
	Source
	floor int64    // indexes up to this one are refused
	sent  *history // only in a Sender, from the first RTP packet
}

func (d *direction) init(s State, o Options, options ...srtp.ContextOption) error {
	n, err := s.Key.Profile.KeyLen()
	if err != nil || len(s.Key.Master) < n || len(s.Sources) > MaxSources {
		return errors.New("start SRTP: the key or state is not valid")
	}
	if d.context, err = srtp.CreateContext(s.Key.Master[:n], s.Key.Master[n:], s.Key.Profile, options...); err != nil {
		return fmt.Errorf("start SRTP: %w", err)
	}
	d.key, d.changed = s.Key, o.Changed
	if d.changed == nil {
		d.changed = func() {}
	}
	for _, stored := range s.Sources {
		d.sources = append(d.sources, &source{Source: stored, floor: stored.Index})
	}
	d.changed()
	return nil
}

// Key returns the key in use.
func (d *direction) Key() Key { return d.key }

// State returns the key and the present position.
func (d *direction) State() State {
	state := State{Key: d.key}
	for _, s := range d.sources {
		state.Sources = append(state.Sources, s.Source)
	}
	return state
}

// lookup returns a packet's source, or nil for a new one. ok is false if the packet is
// malformed or its source is one too many.
func (d *direction) lookup(packet []byte) (s *source, ok bool) {
	ssrc, ok := SSRC(packet)
	for _, s := range d.sources {
		if s.SSRC == ssrc {
			return s, ok
		}
	}
	return nil, ok && len(d.sources) < MaxSources
}

func (d *direction) add(packet []byte) *source {
	ssrc, _ := SSRC(packet)
	s := &source{Source: Source{SSRC: ssrc, Index: -1}, floor: -1}
	d.sources = append(d.sources, s)
	return s
}

func (d *direction) advance(s *source, index int64) {
	if s.Index < 0 || index/checkpoint > s.Index/checkpoint {
		d.changed()
	}
	s.Index = max(s.Index, index)
}
