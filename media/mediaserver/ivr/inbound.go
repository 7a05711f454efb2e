package ivr

import (
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec"
	"bellwether/media/offer"
)

const (
	maxMisorder = 100 // packets; a larger step back is a restart (RFC 3550 §A.1)
	// A caller gets twice as much audio decoded as time passes, and this much of that time at once.
	decodeBurst = 2 * time.Second
)

// Sound is the decoded audio of one packet.
type Sound struct {
	SSRC      uint32
	Timestamp uint32 // in samples
	Sequence  uint16
	PCM       []int16 // valid until the function that gets it returns
}

// inbound decodes the caller's packets. Each of G.722, Opus and AMR builds on the one before, so
// duplicates are dropped, and two that were swapped are put in order.
type inbound struct {
	rate int // of the PCM
	hear func(Sound)

	codec     offer.Codec
	decoder   codec.Decoder
	last      Sound
	clock     int64       // the RTP timestamp of last, without wrapping
	early     *rtp.Packet // follows a gap, and waits for one more packet
	busyUntil time.Time
}

func (in *inbound) receive(c offer.Codec, p *rtp.Packet, now time.Time) {
	if in.busyUntil.Before(now) {
		in.busyUntil = now
	}
	if !isG711(c) && in.busyUntil.Sub(now) > decodeBurst {
		return
	}
	if !c.Matches(in.codec) || p.SSRC != in.last.SSRC {
		in.decoder, _ = codec.NewDecoder(c.Encoding(), in.rate) // it knows acceptedCodecs
		in.codec, in.early, in.clock = c, nil, int64(p.Timestamp)
		in.busyUntil = in.busyUntil.Add(5 * frameTime) // a new decoder is costly too
		in.decode(p)
	} else if isG711(c) {
		in.decode(p)
	} else {
		in.order(p)
	}
}

func (in *inbound) order(p *rtp.Packet) {
	switch step, early := int16(p.SequenceNumber-in.last.Sequence), in.early; {
	case step <= 0 && step > -maxMisorder:
	case early == nil && step == 1:
		in.decode(p)
	case early == nil:
		in.early = p.Clone()
	case p.SequenceNumber != early.SequenceNumber:
		first, second := early, p
		if int16(p.SequenceNumber-early.SequenceNumber) < 0 {
			first, second = p, early
		}
		in.early = nil
		in.decode(first)
		in.decode(second)
	}
}

func (in *inbound) decode(p *rtp.Packet) {
	in.clock += int64(int32(p.Timestamp - uint32(in.clock)))
	pcm, err := in.decoder.Decode(in.last.PCM[:0], p.Payload)
	in.last = Sound{p.SSRC, uint32(in.clock * int64(in.rate) / int64(in.codec.Rate)), p.SequenceNumber, pcm}
	in.busyUntil = in.busyUntil.Add(max(frameTime/4, time.Duration(len(pcm))*time.Second/time.Duration(in.rate)) / 2)
	if err == nil { // a damaged packet is a lost one
		in.hear(in.last)
	}
}
