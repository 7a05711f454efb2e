package secure

import (
	"crypto/rand"
	"encoding/binary"
	"slices"
	"time"
)

const (
	// storeTimeout is how long a Sender waits for Stored before it takes a new SSRC.
	storeTimeout = 2 * time.Second
	// maxSkip bounds the indexes that Senders skip between two packets. A peer loses the
	// rollover counter at 32,768.
	maxSkip = 3 * checkpoint
)

// inherit makes a source continue above the indexes that another Sender has reserved.
func (s *Sender) inherit(src *source, now time.Time) {
	if src.Limit == 0 { // stored by a release without reservations
		src.Limit = src.Index + 2*checkpoint
	}
	if src.Index < 0 || src.Limit-src.Index > maxSkip {
		s.replaceSSRC(src)
		return
	}
	src.floor, src.allowed, src.renumber = src.Limit, src.Limit, true
	s.extend(src, src.Limit, now)
}

// extend reserves the indexes after index.
func (s *Sender) extend(src *source, index int64, now time.Time) {
	if src.allowed == src.Limit {
		src.asked = now
	}
	first := src.Limit == 0
	if src.Limit = index + s.reserve; first {
		src.allowed = src.Limit // a State has at least this limit, or gives the next Sender a new SSRC
	}
	s.changed()
}

// reserved reports whether no other Sender can use an index, and reserves more in time.
func (s *Sender) reserved(src *source, index int64, now time.Time) bool {
	if s.reserve == 0 || src.unlisted {
		return true
	}
	if src.Limit == 0 || index <= src.allowed && src.Limit-index < s.reserve/2 {
		s.extend(src, index, now)
	}
	return index <= src.allowed
}

// Stored tells the Sender that the next one will start from this State of its own, or
// from a later one.
func (s *Sender) Stored(state State) {
	if !state.Key.Equal(s.key) {
		return
	}
	s.controlAllowed = max(s.controlAllowed, state.Control)
	for _, src := range s.sources {
		if src.unlisted {
			src.unlisted = false
			s.extend(src, src.Index, time.Time{})
		}
		for _, stored := range state.Sources {
			if stored.SSRC == src.SSRC {
				src.allowed = max(src.allowed, stored.Limit)
			}
		}
	}
}

// replaceSSRC gives a source a random SSRC. The key stream depends on the SSRC
// (RFC 3711 §4.1.1), so all its indexes are unused.
func (s *Sender) replaceSSRC(src *source) {
	ssrc := src.SSRC
	for s.sends(ssrc) {
		var b [4]byte
		_, _ = rand.Read(b[:]) // never fails
		ssrc = binary.BigEndian.Uint32(b[:])
	}
	*src = source{SSRC: ssrc, Mask: ssrc ^ src.original(), Index: -1, floor: -1, highest: src.highest}
	s.forgotten = true
	s.introduce()
	s.changed()
}

func (s *Sender) sends(ssrc uint32) bool {
	return slices.ContainsFunc(s.sources, func(src *source) bool { return src.SSRC == ssrc })
}
