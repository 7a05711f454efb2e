// Package translator adapts RTCP to an RTP stream that is forwarded with another SSRC or
// other sequence numbers (RFC 3550 §7.2).
//
// It keeps no state, works in place and does not allocate. What is malformed or unknown
// stays as it is.
package translator

import (
	"encoding/binary"

	"github.com/pion/rtcp"
)

// Sizes in bytes (RFC 3550 §6.4.1).
const (
	HeaderSize       = 8  // with the sender's SSRC
	SenderReportSize = 28 // without report blocks
	blockSize        = 24
)

// Formats of transport feedback (RFC 5104 §4.2).
const (
	formatTMMBR = 3
	formatTMMBN = 4
)

// Next splits off the first packet of a compound packet. It returns nil at the end.
func Next(compound []byte) (packet, rest []byte) {
	if len(compound) < 4 || compound[0]>>6 != 2 {
		return nil, nil
	}
	size := 4 + 4*int(binary.BigEndian.Uint16(compound[2:]))
	if size > len(compound) {
		return nil, nil
	}
	return compound[:size], compound[size:]
}

// Mapping says how a source is forwarded.
type Mapping struct {
	From, To uint32 // the SSRC of the source, and the one that the receiver sees
	Offset   uint16 // added to sequence numbers
	Highest  uint32 // the source's extended highest sequence number; see Extend
	Lost     int32  // the part of the receiver's cumulative loss from before this source
}

// Extend returns the extended sequence number that is nearest to an earlier one.
func Extend(earlier uint32, seq uint16) uint32 {
	if n := int64(earlier) + int64(int16(seq-uint16(earlier))); n >= 0 {
		return uint32(n)
	}
	return uint32(seq)
}

// Forward rewrites a compound packet of the source.
func (m Mapping) Forward(compound []byte) {
	replace(compound, 4, m.From, m.To) // SRTCP goes by this field, even if the length is wrong
	for p, rest := Next(compound); p != nil; p, rest = Next(rest) {
		replace(p, 4, m.From, m.To)
	}
}

// Reverse rewrites a compound packet of the receiver. If that has a report block about
// the stream, Reverse returns the cumulative loss as the receiver gave it.
func (m Mapping) Reverse(compound []byte) (lost int32, reported bool) {
	for p, rest := Next(compound); p != nil; p, rest = Next(rest) {
		switch kind := rtcp.PacketType(p[1]); kind {
		case rtcp.TypeSenderReport, rtcp.TypeReceiverReport:
			at := HeaderSize
			if kind == rtcp.TypeSenderReport {
				at = SenderReportSize
			}
			for n := p[0] & 0x1f; n > 0 && at+blockSize <= len(p); n, at = n-1, at+blockSize {
				if replace(p, at, m.To, m.From) {
					lost, reported = m.reverseBlock(p[at:]), true
				}
			}
		case rtcp.TypeTransportSpecificFeedback, rtcp.TypePayloadSpecificFeedback:
			m.reverseFeedback(p)
		case rtcp.TypeExtendedReport:
			m.reverseExtended(p)
		}
	}
	return lost, reported
}

func (m Mapping) reverseBlock(block []byte) (lost int32) {
	lost = int32(binary.BigEndian.Uint32(block[4:])<<8) >> 8
	if m.Lost != 0 {
		binary.BigEndian.PutUint32(block[4:], uint32(block[4])<<24|uint32(min(max(lost-m.Lost, 0), 1<<23-1)))
	}
	if m.Offset != 0 || m.From != m.To {
		binary.BigEndian.PutUint32(block[8:], Extend(m.Highest, binary.BigEndian.Uint16(block[10:])-m.Offset))
	}
	return lost
}

// reverseFeedback follows RFC 4585 §6 and RFC 5104 §4.
func (m Mapping) reverseFeedback(p []byte) {
	about := replace(p, 8, m.To, m.From)
	switch transport, format := rtcp.PacketType(p[1]) == rtcp.TypeTransportSpecificFeedback, p[0]&0x1f; {
	case transport && format == rtcp.FormatTLN:
		for at := 12; about && at < len(p); at += 4 {
			m.reverseNumber(p[at:])
		}
	case transport && (format == formatTMMBR || format == formatTMMBN), !transport && format == rtcp.FormatFIR:
		for at := 12; at < len(p); at += 8 {
			replace(p, at, m.To, m.From)
		}
	case !transport && format == rtcp.FormatREMB:
		for at := 20; at < len(p); at += 4 {
			replace(p, at, m.To, m.From)
		}
	}
}

// reverseExtended follows RFC 3611 §4.
func (m Mapping) reverseExtended(p []byte) {
	for at := HeaderSize; at+12 <= len(p); at += 4 + 4*int(binary.BigEndian.Uint16(p[at+2:])) {
		switch p[at] {
		case rtcp.LossRLEReportBlockType, rtcp.DuplicateRLEReportBlockType, rtcp.PacketReceiptTimesReportBlockType, rtcp.StatisticsSummaryReportBlockType:
			if replace(p, at+4, m.To, m.From) {
				m.reverseNumber(p[at+8:])
				m.reverseNumber(p[at+10:])
			}
		case rtcp.DLRRReportBlockType, rtcp.VoIPMetricsReportBlockType:
			replace(p, at+4, m.To, m.From)
		}
	}
}

func (m Mapping) reverseNumber(b []byte) {
	binary.BigEndian.PutUint16(b, binary.BigEndian.Uint16(b)-m.Offset)
}

func replace(p []byte, at int, from, to uint32) bool {
	found := at+4 <= len(p) && binary.BigEndian.Uint32(p[at:]) == from
	if found {
		binary.BigEndian.PutUint32(p[at:], to)
	}
	return found
}
