package secure

import (
	"time"

	"bellwether/media/offer"
)

// maxRollover bounds the search for a peer's rollover counter: three days of audio.
const maxRollover = 192

// Session is both directions of a user agent's stream, with the keys of SDES. Without keys it
// passes packets as they are. It is for one goroutine.
//
// Another node continues with the keys alone: each Session sends with a random SSRC, and
// searches for the peer's rollover counter.
type Session struct {
	keyed bool
	out   *Sender
	in    *Receiver
	buf   []byte
}

func keyOf(c offer.Crypto) Key {
	key := Key{Profile: Suites[c.Suite], Master: c.Keys[0].Master}
	for _, k := range c.Keys {
		if k.MKI != nil {
			key.Identified = append(key.Identified, IdentifiedKey(k))
		}
	}
	return key
}

// SetKeys applies the a=crypto of an offer and its answer. Without either, the stream is plain
// RTP. A key that package offer has not made stops its direction.
func (s *Session) SetKeys(local, remote offer.Crypto) {
	if s.keyed = local.Valid() && remote.Valid(); !s.keyed {
		return
	}
	if key := keyOf(local); s.out == nil || !s.out.Key().Equal(key) {
		s.out, _ = NewSender(State{Key: key}, Options{Inherited: true}, time.Time{})
	}
	if key := keyOf(remote); s.in == nil || !s.in.Key().Equal(key) {
		if s.in, _ = NewReceiver(State{Key: key}, Options{}); s.in != nil && s.out != nil {
			s.in.searches = true
			s.out.ResetRollover() // it may be another peer
		}
	}
}

// Encrypt returns an RTP or RTCP packet as it is sent, valid until the next call; nil if it
// must be dropped.
func (s *Session) Encrypt(packet []byte, now time.Time) []byte {
	if !s.keyed {
		return packet
	}
	if s.out == nil {
		return nil
	}
	encrypted, err := s.out.Encrypt(s.buf, packet, now)
	if err != nil {
		return nil
	}
	s.buf = encrypted
	return encrypted
}

// Decrypt works in place, and returns nil for a packet that must be dropped.
func (s *Session) Decrypt(packet []byte) []byte {
	if !s.keyed {
		return packet
	}
	if s.in == nil {
		return nil
	}
	return s.in.Decrypt(packet)
}

// Reverse is Sender.Reverse.
func (s *Session) Reverse(compound []byte) {
	if s.keyed && s.out != nil {
		s.out.Reverse(compound)
	}
}
