package secure

import (
	"encoding/binary"

	"github.com/pion/srtp/v3"
)

// Receiver authenticates and decrypts the packets of one key.
type Receiver struct{ direction }

// NewReceiver returns a Receiver that continues from s.
func NewReceiver(s State, o Options) (*Receiver, error) {
	r := new(Receiver)
	if err := r.init(s, o, srtp.SRTPReplayProtection(window), srtp.SRTCPReplayProtection(window)); err != nil {
		return nil, err
	}
	return r, nil
}

// Decrypt works in place, and returns nil for a packet that must be dropped.
func (r *Receiver) Decrypt(packet []byte) []byte {
	s, ok := r.lookup(packet)
	if !ok {
		return nil
	}
	var err error
	control, seq := IsRTCP(packet), binary.BigEndian.Uint16(packet[2:])
	index := int64(seq)
	if control {
		packet, err = r.context.DecryptRTCP(packet, packet, &r.rtcp)
	} else {
		if s != nil {
			if estimate := s.estimate(seq); estimate >= 0 {
				index = estimate
			}
			if index <= s.floor {
				return nil
			}
			r.context.SetROC(s.SSRC, uint32(index>>16))
		}
		packet, err = r.context.DecryptRTP(packet, packet, &r.rtp)
	}
	if err != nil {
		return nil
	}
	if s == nil {
		s = r.add(packet)
	}
	if !control {
		r.advance(s, index)
	}
	return packet
}
