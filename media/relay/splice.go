package relay

import (
	"encoding/binary"
	"time"
)

// splice makes the RTP timestamps of a new source continue those of the one before. RFC 3550
// gives each SSRC its own clock, but some receivers discard whatever seems to be from the past.
type splice struct {
	SSRC   uint32 `cbor:"1,keyasint"`
	Offset uint32 `cbor:"2,keyasint"`
	Last   uint32 `cbor:"3,keyasint"` // the last timestamp that was sent
	At     int64  `cbor:"4,keyasint"` // when, in Unix milliseconds; 0: never
}

// apply rewrites an RTP packet, and reports whether its source is new. rate is in Hz.
func (s *splice) apply(packet []byte, ssrc, rate uint32, now time.Time) (changed bool) {
	timestamp := binary.BigEndian.Uint32(packet[4:])
	if changed = s.At == 0 || ssrc != s.SSRC; changed && s.At != 0 {
		s.Offset = s.Last + uint32(max(1, now.UnixMilli()-s.At))*(rate/1000) - timestamp
	}
	s.SSRC, s.Last, s.At = ssrc, timestamp+s.Offset, now.UnixMilli()
	binary.BigEndian.PutUint32(packet[4:], s.Last)
	return changed
}
