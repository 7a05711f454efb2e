package relay

import (
	"encoding/binary"
	"time"

	"bellwether/media/relay/offload"
	"bellwether/media/relay/session"
	"bellwether/media/stream/reception"
	"bellwether/media/stream/secure"
)

const (
	offloadInterval = time.Second     // the least time between two entries of a side
	offloadActive   = 2 * time.Second // for which an entry counts in session.Totals after a packet
	// maxMisses is the number of packets in a row that an entry may leave to us. Then it is
	// added again, since the cause of a refusal may have passed.
	maxMisses = 250
)

// offloaded is one direction of a stream in the kernel's table. Its methods do nothing for nil.
type offloaded struct {
	entry offload.Entry
	rate  uint32
	sides []*side // at which a packet arrives: from the network, and then along the chain

	started   bool
	last      offload.State // the meters have counted up to this packet
	forwarded time.Time     // the kernel's last packet
	misses    int
}

// offloadAfter leaves to the kernel what follows a packet that has come from the network and is sent.
func (s *side) offloadAfter(packet []byte, now time.Time) {
	if s.offloaded == nil && now.Before(s.nextOffload) {
		return
	}
	ssrc, isRTP := secure.SSRC(packet)
	if !isRTP || len(packet) == eventSize || packet[1]&0x7f == reception.ComfortNoise {
		return
	}
	var rate uint32
	if s.kind == session.Audio {
		rate = s.clockRate(packet)
	}
	if s.offloaded == nil {
		s.nextOffload = now.Add(offloadInterval)
		s.addEntry(rate)
	}
	o, seq := s.offloaded, binary.BigEndian.Uint16(packet[2:])
	if o == nil {
		return
	}
	for _, at := range o.sides {
		if !at.meter.receiver.IsHighest(ssrc, seq) {
			return
		}
	}
	o.last = offload.State{
		SSRC: ssrc, PayloadType: packet[1] & 0x7f, Seq: seq, Timestamp: binary.BigEndian.Uint32(packet[4:]),
		Heard: now, Jitter: s.meter.receiver.Jitter(),
	}
	o.misses++
	if o.started = o.rate == rate && o.misses <= maxMisses && o.entry.Start(o.last); !o.started {
		o.remove()
	}
}

// egress returns the component by which the side's RTP leaves for another machine, or nil if
// it does not, or not unchanged.
func (s *side) egress() *component {
	for ; s.kind != session.Opaque && !s.Splice && s.plain() && s.other.plain(); s = s.other.chained {
		if out := &s.other.rtp; s.other.chained == nil {
			if !out.allowed || out.internal || s.call.gateway.hasAddress(out.Destination().Addr()) {
				return nil
			}
			return out
		}
	}
	return nil
}

func (s *side) addEntry(rate uint32) {
	out := s.egress()
	if out == nil {
		return
	}
	entry := s.call.gateway.config.Offload.Add(offload.Route{
		From: s.rtp.Source(), In: s.Local, Out: out.side.Local, To: out.Destination(), ClockRate: rate, DSCP: out.socket.DSCP(),
	})
	if entry == nil {
		return
	}
	o := &offloaded{entry: entry, rate: rate}
	for ; s != nil; s = s.other.chained {
		s.offloaded, o.sides = o, append(o.sides, s)
	}
}

// read brings the latch and the meters up to date.
func (o *offloaded) read() {
	if o != nil && o.started {
		o.count(o.entry.Read())
	}
}

// stop is read, and takes the stream back until the next offloadAfter.
func (o *offloaded) stop() {
	if o != nil && o.started {
		o.started = false
		o.count(o.entry.Stop())
	}
}

func (o *offloaded) remove() {
	if o == nil {
		return
	}
	o.stop()
	o.entry.Remove()
	for _, s := range o.sides {
		s.offloaded = nil
	}
}

// count does for the packets that the kernel has forwarded what side.count does for one.
// The reports of each second keep their number below 65,536.
func (o *offloaded) count(state offload.State) {
	packets, heard := state.Seq-o.last.Seq, state.Heard
	if packets == 0 {
		return
	}
	o.last, o.forwarded, o.misses = state, heard, 0
	in, sh := &o.sides[0].rtp, o.sides[0].shard()
	in.Accept(in.Source(), state.SSRC, heard)
	for _, s := range o.sides {
		m := &s.meter
		m.last = heard
		if m.receiver.Advance(packets, heard); s.kind == session.Audio {
			m.timestamp = state.Timestamp
			m.receiver.SetJitter(state.Jitter, state.Timestamp, heard)
			m.silence.Heard(state.PayloadType, heard)
		}
		sh.packets += uint64(packets)
		sh.offloaded += uint64(packets)
	}
}

// inKernel returns the number of streams from the network that the kernel has lately forwarded.
func (c *call) inKernel(now time.Time) (streams int) {
	for _, s := range c.sides {
		if o := s.offloaded; o != nil && o.sides[0] == s && now.Sub(o.forwarded) < offloadActive {
			streams++
		}
	}
	return streams
}
