package secure

import (
	"encoding/binary"
	"slices"
)

// maxRemembered bounds the SSRCs whose replays a Receiver detects.
const maxRemembered = 256

// Receiver authenticates and decrypts the packets of one key.
type Receiver struct {
	direction
	trailer int    // bytes after the index of an SRTCP packet
	buf     []byte // for a trial, which must leave the packet whole

	searches bool  // for a rollover counter that no State tells
	searched int64 // how far
}

// NewReceiver returns a Receiver that continues from s.
func NewReceiver(s State, o Options) (*Receiver, error) {
	r := new(Receiver)
	if err := r.init(s, o); err != nil {
		return nil, err
	}
	if r.trailer, _ = s.Key.Profile.AuthTagRTCPLen(); len(s.Key.Identified) > 0 { // init has checked the profile
		r.trailer += len(s.Key.Identified[0].MKI)
	}
	return r, nil
}

// Decrypt works in place, and returns nil for a packet that must be dropped.
func (r *Receiver) Decrypt(packet []byte) []byte {
	ssrc, ok := SSRC(packet)
	if !ok {
		return nil
	}
	s := r.lookup(ssrc)
	if s != nil {
		if packet = r.decrypt(s, packet); packet != nil {
			r.touch(s)
		}
		return packet
	}
	r.introduce()
	unknown := source{SSRC: ssrc, Index: -1, floor: -1}
	if len(r.sources) > 0 {
		unknown.Rollover = r.sources[0].rollover()
	}
	if packet = r.decrypt(&unknown, packet); packet != nil {
		r.sources = slices.Insert(r.sources[:min(len(r.sources), maxRemembered-1)], 0, new(unknown))
	}
	return packet
}

func (r *Receiver) decrypt(s *source, packet []byte) []byte {
	if IsRTCP(packet) {
		return r.decryptRTCP(s, packet)
	}
	seq := binary.BigEndian.Uint16(packet[2:])
	if s.authenticated {
		return r.decryptRTP(s, packet, packet, s.estimate(seq))
	}
	// With a new key, a peer keeps its rollover counter (RFC 3711 §3.3.1) or starts at 0
	// (RFC 4568 §7.1.4). It may also have wrapped before the first packet that arrives here.
	r.buf = slices.Grow(r.buf[:0], len(packet))
	known := int64(s.rollover()) + r.searched
	counters := [...]int64{known, known + 1, known - 1, 0, 1}
	for i, counter := range counters {
		if slices.Contains(counters[:i], counter) {
			continue
		}
		if plain := r.decryptRTP(s, r.buf, packet, counter<<16|int64(seq)); plain != nil {
			s.authenticated, r.searched = true, 0
			return packet[:copy(packet, plain)]
		}
	}
	if r.searches {
		r.searched = (r.searched + 3) % maxRollover
	}
	return nil
}

func (r *Receiver) decryptRTP(s *source, dst, packet []byte, index int64) []byte {
	if index < 0 {
		index &= 0xffff // a jump forward, since nothing precedes the first cycle
	}
	if index <= s.floor || s.rtp.has(index) {
		return nil
	}
	r.context.SetROC(s.SSRC, uint32(index>>16))
	plain, err := r.context.DecryptRTP(dst, packet, &r.rtp)
	if err != nil {
		return nil
	}
	s.rtp.add(index)
	r.advance(s, index)
	return plain
}

func (r *Receiver) decryptRTCP(s *source, packet []byte) []byte {
	at := len(packet) - r.trailer - 4
	if at < 0 {
		return nil
	}
	index := int64(binary.BigEndian.Uint32(packet[at:]) & maxControl)
	if s.rtcp.has(index) {
		return nil
	}
	plain, err := r.context.DecryptRTCP(packet, packet, &r.rtcp)
	if err != nil {
		return nil
	}
	s.rtcp.add(index)
	return plain
}

// replayList is that of RFC 3711 §3.3.2. The library's would be lost with its context.
type replayList struct {
	highest int64
	seen    [window]bool // by index
}

func (l *replayList) has(index int64) bool {
	return index <= l.highest-window || index <= l.highest && l.seen[index%window]
}

func (l *replayList) add(index int64) {
	for skipped := max(l.highest+1, index-window); skipped < index; skipped++ {
		l.seen[skipped%window] = false
	}
	l.highest, l.seen[index%window] = max(l.highest, index), true
}
