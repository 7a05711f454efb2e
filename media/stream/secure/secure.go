// Package secure is SRTP and SRTCP (RFC 3711) with a state from which another node can
// continue.
//
// It negotiates no keys, and has no sockets and no clock. A Sender or Receiver is for one
// goroutine, has bounded memory, and allocates only for a new SSRC.
//
// Senders of one key never encrypt two different packets with one SSRC and index,
// whatever their sources and clocks do. A Sender reserves indexes in its State, and uses
// them once that is stored; the next Sender starts above them. Where it cannot tell which
// indexes are unused, a Sender replaces the source's SSRC by a random one.
//
// A packet that is malformed, replayed or not authentic is refused.
package secure

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
)

const (
	// MaxSources bounds the SSRCs of a Sender and of a State.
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
	// Identified is for a Receiver whose packets have an MKI. It lists all master keys.
	Identified []IdentifiedKey `cbor:"3,keyasint,omitempty"`
}

// IdentifiedKey is a master key and salt with its MKI (RFC 3711 §3.1).
type IdentifiedKey struct {
	MKI    []byte `cbor:"1,keyasint"`
	Master []byte `cbor:"2,keyasint"`
}

// Equal reports whether two keys are the same.
func (k Key) Equal(other Key) bool {
	return k.Profile == other.Profile && string(k.Master) == string(other.Master) &&
		slices.EqualFunc(k.Identified, other.Identified, func(a, b IdentifiedKey) bool {
			return string(a.MKI) == string(b.MKI) && string(a.Master) == string(b.Master)
		})
}

// State is where a Sender or Receiver starts. A new one has only a Key.
type State struct {
	Key     Key      `cbor:"1,keyasint"`
	Sources []Source `cbor:"2,keyasint,omitempty"`
	Control uint32   `cbor:"3,keyasint,omitempty"` // above every SRTCP index that was sent
}

// WithKey returns the State for a key that may be new. With a new key, a Sender keeps its
// SSRCs and sequence numbers and starts at rollover counter 0. A Receiver also tries the
// old counters.
func (s State) WithKey(key Key) State {
	if key.Profile == s.Key.Profile && string(key.Master) == string(s.Key.Master) {
		s.Key = key
		return s
	}
	next := State{Key: key}
	for _, old := range s.Sources {
		next.Sources = append(next.Sources, Source{SSRC: old.SSRC, Index: -1, Offset: old.Offset, Mask: old.Mask, Rollover: old.rollover()})
	}
	return next
}

// Source is the position of one SSRC.
type Source struct {
	SSRC   uint32 `cbor:"1,keyasint"`
	Index  int64  `cbor:"2,keyasint"`           // the highest; -1 before the first RTP packet
	Offset uint16 `cbor:"3,keyasint,omitempty"` // a Sender adds it to sequence numbers

	Mask     uint32 `cbor:"4,keyasint,omitempty"` // SSRC xor that of a Sender's source
	Limit    int64  `cbor:"5,keyasint,omitempty"` // the highest index that a Sender has reserved
	Rollover uint32 `cbor:"6,keyasint,omitempty"` // the counter under the previous key
}

func (s *Source) original() uint32 { return s.SSRC ^ s.Mask }

func (s *Source) rollover() uint32 {
	if s.Index < 0 {
		return s.Rollover
	}
	return uint32(s.Index >> 16)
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
	// Reserve is how many indexes a Sender reserves, and so the most that the next one
	// skips: up to 8,192. Sender.Stored is due before half of them are used.
	Reserve int64
	// Inherited says that another Sender may have used the key without a stored State.
	Inherited bool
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
	sources []*source // the latest first
	ssrcs   int       // how many the context may have met
	rtp     rtp.Header
	rtcp    rtcp.Header
}

type source struct {
	Source
	floor int64 // indexes up to this one are refused

	// In a Receiver.
	authenticated bool // an RTP packet has shown the rollover counter
	rtp, rtcp     replayList

	// In a Sender.
	sent     *history  // from the first RTP packet
	highest  uint32    // the source's own extended sequence number
	renumber bool      // the next packet gets the next unused index
	rekeyed  bool      // the peer knows the SSRC from an earlier key
	allowed  int64     // the Limit that is stored
	asked    time.Time // since when Limit is above that
	unlisted bool      // no State has the SSRC, so it needs no reservation
}

func newContext(k Key) (*srtp.Context, error) {
	n, err := k.Profile.KeyLen()
	if err != nil || len(k.Master) < n || slices.ContainsFunc(k.Identified, func(i IdentifiedKey) bool { return len(i.Master) < n }) {
		return nil, errors.New("the key is not valid")
	}
	if len(k.Identified) == 0 {
		return srtp.CreateContext(k.Master[:n], k.Master[n:], k.Profile)
	}
	first := k.Identified[0]
	context, err := srtp.CreateContext(first.Master[:n], first.Master[n:], k.Profile, srtp.MasterKeyIndicator(first.MKI))
	for _, next := range k.Identified[1:] {
		if err == nil {
			err = context.AddCipherForMKI(next.MKI, next.Master[:n], next.Master[n:])
		}
	}
	return context, err
}

func (d *direction) init(s State, o Options) (err error) {
	if len(s.Sources) > MaxSources {
		return errors.New("start SRTP: the state is not valid")
	}
	if d.context, err = newContext(s.Key); err != nil {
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
		if !s.unlisted && len(state.Sources) < MaxSources {
			state.Sources = append(state.Sources, s.Source)
		}
	}
	return state
}

// lookup returns nil for a new source.
func (d *direction) lookup(ssrc uint32) *source {
	for _, s := range d.sources {
		if s.original() == ssrc {
			return s
		}
	}
	return nil
}

// touch makes a source the latest.
func (d *direction) touch(s *source) {
	copy(d.sources[1:], d.sources[:slices.Index(d.sources, s)])
	d.sources[0] = s
}

// introduce precedes the use of a new SSRC. The context never forgets one, so it is
// replaced now and then; each packet sets what it needs to know.
func (d *direction) introduce() {
	if d.ssrcs++; d.ssrcs%maxRemembered == 0 {
		d.context, _ = newContext(d.key) // init has checked the key
	}
}

func (d *direction) advance(s *source, index int64) {
	if s.Index < 0 || index/checkpoint > s.Index/checkpoint {
		d.changed()
	}
	s.Index = max(s.Index, index)
}
