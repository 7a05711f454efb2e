// Package reception measures an incoming RTP stream: loss and jitter by RFC 3550, and a
// mean opinion score.
//
// It has no sockets and no clock, and keeps no packets. A Receiver follows one source at
// a time, has a fixed size, and is for one goroutine. No input makes it fail.
package reception

import (
	"time"

	"github.com/pion/rtcp"
)

// Ticks converts a duration to units of an RTP clock.
func Ticks(d time.Duration, rate uint32) int64 { return d.Microseconds() * int64(rate) / 1e6 }

// Limits of a continuous source.
const (
	MaxDropout  = 3000 // packets (RFC 3550 A.1)
	MaxMisorder = 64   // packets: the bits of Receiver.seen
	// MaxSkew is how far a timestamp may be from the one that the clock
	// predicts before it counts as the start of a new source.
	MaxSkew = 10 * time.Second
)

// Receiver validates the sequence numbers of the current source and keeps the
// statistics of RFC 3550 A.1, A.3 and A.8.
type Receiver struct {
	active        bool
	ssrc          uint32
	base, highest int64  // extended sequence numbers
	seen          uint64 // bit i: highest-i has arrived
	jumped        bool   // the last packet was far out of sequence
	afterJump     uint16 // the sequence number that confirms the jump
	count         int64  // packets of this source

	received, lostBefore uint64 // over all sources; before this source
	last                 time.Time

	rate, lastTS uint32
	lastTimed    time.Time
	jitter       float64 // in units of the clock

	expectedPrior, countPrior int64
	repaired                  int64 // since the last report
	lastSR                    uint32
	lastSRAt                  time.Time
}

// Source returns the SSRC and the highest extended sequence number of the last source.
func (r *Receiver) Source() (ssrc, highest uint32) { return r.ssrc, uint32(r.highest) }

// Restart makes the next packet the first of a new source.
func (r *Receiver) Restart() { r.active = false }

// Update returns the extended sequence number of a packet, and whether it begins a new
// source. ok is false for a duplicate and for a packet far out of sequence.
func (r *Receiver) Update(ssrc uint32, seq uint16, now time.Time) (index int64, first, ok bool) {
	delta := int64(int16(seq - uint16(r.highest)))
	first = !r.active || ssrc != r.ssrc
	if !first && (delta > MaxDropout || delta <= -MaxMisorder) {
		if !r.jumped || seq != r.afterJump {
			r.jumped, r.afterJump = true, seq+1
			return 0, false, false
		}
		first = true
	}
	if first {
		*r = Receiver{
			active: true, ssrc: ssrc, base: int64(seq), highest: int64(seq),
			received: r.received, lostBefore: r.Lost(),
		}
		delta = 0
	}
	index = r.highest + delta
	if delta > 0 {
		r.highest, r.seen, delta = index, r.seen<<delta, 0
	}
	if r.seen&(1<<-delta) != 0 {
		return 0, false, false
	}
	r.seen |= 1 << -delta
	r.base = min(r.base, index)
	r.jumped, r.last = false, now
	r.count++
	r.received++
	return index, first, true
}

// IsHighest reports whether a packet has the highest sequence number of the current source.
func (r *Receiver) IsHighest(ssrc uint32, seq uint16) bool {
	return r.active && ssrc == r.ssrc && seq == uint16(r.highest)
}

// Advance is Update for packets that follow the highest without a gap. now is the arrival of the last.
func (r *Receiver) Advance(packets uint16, now time.Time) {
	r.seen = ^(^r.seen << packets)
	r.jumped, r.last = false, now
	r.highest += int64(packets)
	r.count += int64(packets)
	r.received += uint64(packets)
}

// SetJitter is Measure for packets that were measured elsewhere, up to one with the timestamp ts.
func (r *Receiver) SetJitter(jitter time.Duration, ts uint32, now time.Time) {
	r.jitter, r.lastTS, r.lastTimed = jitter.Seconds()*float64(r.rate), ts, now
}

// Repaired makes the next report's fraction lost include packets that had to be sent again,
// since the source adapts its rate to that fraction.
func (r *Receiver) Repaired(packets int) { r.repaired += int64(packets) }

// Measure updates the interarrival jitter.
func (r *Receiver) Measure(ts, rate uint32, now time.Time) {
	if rate == r.rate {
		d := Ticks(now.Sub(r.lastTimed), rate) - int64(int32(ts-r.lastTS))
		if d = max(d, -d); d < Ticks(MaxSkew, rate) {
			r.jitter += (float64(d) - r.jitter) / 16
		}
	}
	r.rate, r.lastTS, r.lastTimed = rate, ts, now
}

func (r *Receiver) expected() int64 {
	if r.count == 0 {
		return 0
	}
	return r.highest - r.base + 1
}

// Lost returns the number of lost packets of all sources.
func (r *Receiver) Lost() uint64 { return r.lostBefore + uint64(r.expected()-r.count) }

// Report returns the block about the source, if it sent since the last report (RFC 3550 A.3).
func (r *Receiver) Report(now time.Time) []rtcp.ReceptionReport {
	expected, received := r.expected()-r.expectedPrior, r.count-r.countPrior
	if !r.active || received == 0 {
		return nil
	}
	r.expectedPrior, r.countPrior = r.expected(), r.count
	block := rtcp.ReceptionReport{
		SSRC: r.ssrc, TotalLost: uint32(min(r.expected()-r.count, 1<<23-1)),
		LastSequenceNumber: uint32(r.highest), Jitter: uint32(r.jitter),
	}
	received, r.repaired = max(received-r.repaired, 1), 0
	if expected > received {
		block.FractionLost = uint8((expected - received) << 8 / expected)
	}
	if !r.lastSRAt.IsZero() {
		block.LastSenderReport, block.Delay = r.lastSR, uint32(Ticks(now.Sub(r.lastSRAt), 1<<16))
	}
	return []rtcp.ReceptionReport{block}
}

// SenderReport notes the middle 32 bits of a sender report's NTP time, for Report.
func (r *Receiver) SenderReport(ssrc, ntp uint32, now time.Time) {
	if ssrc == r.ssrc {
		r.lastSR, r.lastSRAt = ntp, now
	}
}

// Active reports whether there is a current source.
func (r *Receiver) Active() bool { return r.active }

// SSRC returns the current source.
func (r *Receiver) SSRC() uint32 { return r.ssrc }

// Received returns the number of packets of all sources, without duplicates.
func (r *Receiver) Received() uint64 { return r.received }

// Last returns the arrival time of the last counted packet, or zero.
func (r *Receiver) Last() time.Time { return r.last }

// Jitter returns the interarrival jitter of the current source.
func (r *Receiver) Jitter() time.Duration {
	if r.rate == 0 {
		return 0
	}
	return time.Duration(r.jitter / float64(r.rate) * float64(time.Second))
}

// MOS is the E-model of ITU-T G.107 with its default values, for G.711 with
// loss concealment (Ie 0, Bpl 25.1) whatever the codec. The delay is not
// measured: it is taken as 60 ms and a jitter buffer of twice the jitter.
// The score is 1 to 4.5, or 0 without packets.
func MOS(received, lost uint64, jitter time.Duration) float64 {
	if received == 0 {
		return 0
	}
	delay := 60 + 2*jitter.Seconds()*1000
	loss := 100 * float64(lost) / float64(lost+received)
	r := max(0, 93.2-0.024*delay-0.11*max(0, delay-177.3)-95*loss/(loss+25.1))
	return max(1, 1+0.035*r+7e-6*r*(r-60)*(100-r))
}
