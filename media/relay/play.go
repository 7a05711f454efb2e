package relay

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/amr"
	"bellwether/media/relay/session"
)

const (
	// Each audible packet of a holder keeps the music off for yieldStep longer, up to maxYield.
	// So the last words before a hold cost little, and a holder's own music may pause.
	yieldStep = 100 * time.Millisecond
	maxYield  = 3 * time.Second

	silenceDelay = 300 * time.Millisecond // in which a peer normally begins to send
	staleTime    = silenceDelay / 2       // in which a packet may be from before the trunk's new SDP
	maxSilence   = 10 * time.Second
	maxUnheard   = time.Hour     // of any other sound without a packet of either peer: the BYE was lost
	maxBacklog   = 5 * frameTime // that is made up for after a stall
)

// player is the gateway's own source of RTP towards a side's peer. Its packets pass the splice
// of the other side and the encryption of this one, as those of the other peer do.
type player struct {
	listed bool      // in shard.playing
	due    time.Time // of the next frame
	ssrc   uint32
	seq    uint16

	since    time.Time // of the present Play
	offUntil time.Time
	frames   [][]byte // nil until the sound is ready
	position int
	holder   *g722Stream // see isAudible
}

// configurePlayer follows configure, with the description before.
func (s *side) configurePlayer(old spec, now time.Time) {
	g, p := s.call.gateway, &s.player
	if g.config.Sounds == nil {
		s.Play = session.Play{}
	}
	if s.Play != old.Play || s.Play.Sound == session.Silence {
		p.since, p.offUntil, p.frames = now, now, nil
		if s.Play.Sound == session.Silence {
			p.offUntil = now.Add(silenceDelay)
		} else if s.Play.Yields {
			p.offUntil = now.Add(yieldStep)
		}
	}
	if s.queueKeys(now); p.listed || s.Play.Sound == "" && len(s.keys.queue) == 0 {
		return
	}
	p.listed, p.due, p.ssrc = true, time.Time{}, rand.Uint32()|1
	s.shard().startPlaying(s)
}

func (sh *shard) startPlaying(s *side) {
	if sh.playing = append(sh.playing, s); !sh.ticking {
		sh.ticking = true
		go sh.tick()
	}
}

// tick runs while any side plays.
func (sh *shard) tick() {
	ticker := time.NewTicker(frameTime)
	defer ticker.Stop()
	for range ticker.C {
		if !sh.playRound() {
			return
		}
	}
}

// playRound sends the frames that are due, and reports whether more will follow.
func (sh *shard) playRound() bool {
	for i := 0; ; {
		sh.mu.Lock() // for one side at a time, so that packets are forwarded in between
		if i >= len(sh.playing) {
			more := len(sh.playing) > 0
			sh.ticking = more
			sh.mu.Unlock()
			return more
		}
		if s := sh.playing[i]; s.play(sh.gateway.now()) {
			i++
		} else {
			s.player.listed, sh.playing = false, slices.Delete(sh.playing, i, i+1)
		}
		sh.mu.Unlock()
	}
}

func (s *side) play(now time.Time) (more bool) {
	p := &s.player
	if !s.other.Splice {
		s.keys.queue, s.keys.sent = nil, 0
		return false
	}
	if s.hasPlayedEnough(now) {
		s.Play = session.Play{}
	}
	if now.Sub(p.due) > maxBacklog {
		p.due = now
	}
	for ; p.due.Sub(now) < frameTime/2; p.due = p.due.Add(frameTime) {
		if !s.sendKey(now) && s.Play.Sound != "" && !now.Before(p.offUntil) {
			s.sendFrame(now)
		}
	}
	return s.Play.Sound != "" || len(s.keys.queue) > 0
}

func (s *side) hasPlayedEnough(now time.Time) bool {
	played := now.Sub(s.player.since)
	if s.Play.Sound == session.Silence {
		return played > maxSilence || s.rtp.Heard().Sub(s.player.since) > staleTime
	}
	return min(played, now.Sub(s.meter.last), now.Sub(s.other.meter.last)) > maxUnheard
}

func (s *side) sendFrame(now time.Time) {
	p, format := &s.player, s.Play.Format
	if format.Rate == 0 { // Silence in a codec that we lack
		s.emit(emptyRTP[1], p.timestamp(s.rate), nil, now)
		return
	}
	if p.frames == nil {
		if p.frames = s.call.gateway.config.Sounds(s.Play.Sound, amr.SingleMode(format.Encoding(), 0)); p.frames == nil {
			return
		}
		if p.position = 0; s.Play.Sound == session.Music { // by the clock, so that the next gateway goes on from here
			p.position = int(uint64(now.UnixMilli()/frameTime.Milliseconds()) % uint64(len(p.frames)))
		}
	}
	s.emit(format.PT, p.timestamp(format.Rate), p.frames[p.position], now)
	p.position = (p.position + 1) % len(p.frames)
}

// timestamp is that of the frame that is due.
func (p *player) timestamp(rate uint32) uint32 {
	return uint32(p.due.UnixMilli() * int64(rate) / 1000)
}

// emit sends a packet of the gateway's own. payloadType includes the marker.
func (s *side) emit(payloadType byte, timestamp uint32, payload []byte, now time.Time) {
	s.player.seq++
	s.emitAs(s.player.ssrc, s.player.seq, payloadType, timestamp, payload, now)
}

func (s *side) emitAs(ssrc uint32, seq uint16, payloadType byte, timestamp uint32, payload []byte, now time.Time) {
	splice := &s.other.splice
	packet := binary.BigEndian.AppendUint16(append(s.shard().own[:0], 0x80, payloadType), seq)
	packet = append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(packet, timestamp), ssrc), payload...)
	splice.before.until = time.Time{} // we replace the other source, and do not alternate with it
	ok, changed := splice.apply(packet, s.clockRate(packet), now)
	if splice.before.until = (time.Time{}); changed {
		s.call.changed()
	}
	if !ok {
		return
	}
	if next, datagram := s.send(packet, false, now); next != nil {
		packet, ok = next.decrypt(datagram)
		next.forward(packet, ok, false, now)
	}
}

// replaces reports whether the side's sound takes the place of an RTP packet of the other peer.
func (s *side) replaces(packet []byte, now time.Time) bool {
	p := &s.player
	switch {
	case s.Play.Sound == session.Silence:
		if now.Sub(p.since) > staleTime {
			s.Play = session.Play{}
		}
		return false
	case !s.Play.Yields:
		return true
	case s.isAudible(packet):
		p.offUntil = now.Add(min(max(p.offUntil.Sub(now), 0)+yieldStep, maxYield))
	}
	return !now.Before(p.offUntil)
}

// payloadOf returns nil for a malformed packet.
func payloadOf(packet []byte) []byte {
	var p rtp.Packet
	if p.Unmarshal(packet) != nil {
		return nil
	}
	return p.Payload
}

// beginSplice makes a splice that begins within a call continue what has passed unchanged,
// or with newSSRC a stream of its own.
func (s *side) beginSplice(newSSRC bool) {
	if newSSRC {
		s.splice = splice{storedSplice: storedSplice{Stream: rand.Uint32() | 1}}
		return
	}
	r := &s.meter.receiver
	if ssrc, highest := r.Source(); r.Received() > 0 && s.splice.Packets == 0 {
		s.splice = splice{run: maxMisorder, storedSplice: storedSplice{
			SSRC: ssrc, Stream: ssrc, Highest: highest, Packets: uint32(r.Received()), Last: s.meter.timestamp, At: r.Last().UnixMilli(),
		}}
		s.call.changed()
	}
}

// noteZRTP takes a packet that is not RTP. Phones may run ZRTP without a word in SDP, and
// encrypt from end to end after its Confirm1 (RFC 6189 §5.7).
func (s *side) noteZRTP(packet []byte) {
	if !s.zrtp && len(packet) >= 24 && string(packet[4:8]) == "ZRTP" && string(packet[16:24]) == "Confirm1" {
		s.zrtp, s.other.zrtp = true, true
		s.call.changed()
	}
}
