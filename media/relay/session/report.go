package session

import (
	"net/netip"
	"time"
)

// Report is the state of a session. Its counters start when the session is created at
// this gateway.
type Report struct {
	ID         string
	Access     Quality   // of the audio that arrived from the user agent
	Core       Quality   // of the audio that arrived from the other party
	LastPacket time.Time `json:",omitzero"` // RTP, RTCP or opaque, of any stream and side
	// LastFrom is LastPacket of the access side and of the core side.
	LastFrom [2]time.Time `json:"-" cbor:"LastFrom"`
	// Resume lets another gateway continue the session. It holds learned sources, ICE
	// pairs, DTLS-SRTP keys and rollover counters. It changes a few times at the start
	// of a call, and with SRTP or Splice about once in 1,024 packets. Only Changes sets it.
	Resume []byte `json:",omitempty"`
	// Keys are the latest ones of Side.ReportEvents. Only Changes sets them.
	Keys []Key `json:"-"`
}

// Quality describes the packets that arrived at one side.
type Quality struct {
	Source     netip.AddrPort `json:",omitzero"` // zero until a packet is accepted
	Packets    uint64         `json:",omitempty"`
	Lost       uint64         `json:",omitempty"` // RFC 3550 A.3
	Dropped    uint64         `json:",omitempty"` // from elsewhere, malformed, repeated or not authentic
	Jitter     time.Duration  `json:",omitempty"` // RFC 3550 A.8
	MOS        float64        `json:",omitempty"` // 1 to 4.5; 0 without packets
	LastPacket time.Time      `json:",omitzero"`
	// Silent means that this side has sent no RTP for 5 s, while the stream was not Held, and
	// without announcing that by comfort noise. The time runs from the first packet of either side.
	Silent bool `json:",omitempty"`
}

// OneWay reports whether sound flows in one direction only.
func (r Report) OneWay() bool { return r.Access.Silent != r.Core.Silent }

// Totals are the counters of a gateway since its start.
type Totals struct {
	Sessions int    // at present
	OneWay   int    // sessions with one-way sound at present
	Packets  uint64 // accepted
	Dropped  uint64 // as in Quality

	Offloaded        int    // streams, one for each direction, that the kernel forwards at present
	OffloadedPackets uint64 // of Packets

	Transcoded int  // sessions at present
	CodecsDown bool // the codec process cannot start
	Refused    Refusals

	AMRFailures struct{ Start, Crash, Hang uint64 } // see amr.Failures
}

// Refusals counts the calls that were not admitted for transcoding, by what was lacking.
type Refusals struct{ CPU, CodecProcess uint64 }
