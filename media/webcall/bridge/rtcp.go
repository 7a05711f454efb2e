package bridge

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/pion/rtcp"

	"bellwether/media/rtp/translator"
	"bellwether/media/stream/reception"
)

const (
	reportInterval   = 5 * time.Second        // on average (RFC 3550 §6.2)
	keyFrameInterval = 500 * time.Millisecond // at least, between requests to one side
	ntpEpoch         = 2208988800             // seconds from 1900 to 1970
)

func nextReport() time.Duration { return reportInterval/2 + rand.N(reportInterval) }

func (b *Bridge) startReports() {
	if b.reports == nil {
		b.reports = time.AfterFunc(nextReport()/2, b.report)
	}
}

// report sends a report for each stream to each side.
func (b *Bridge) report() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	now := time.Now()
	for k := range b.streams {
		b.reportToPage(k, now)
		b.reportToSIP(k, now)
	}
	b.reports.Reset(nextReport())
}

func (b *Bridge) reportToPage(k int, now time.Time, feedback ...rtcp.Packet) {
	if s := &b.streams[k]; b.page.transport != nil && b.page.index[k] >= 0 {
		if data, err := b.compound(&s.down.out, &s.up.in, now, feedback); err == nil {
			_ = b.page.transport.Write(data) // an error is a lost packet
		}
	}
}

func (b *Bridge) reportToSIP(k int, now time.Time, feedback ...rtcp.Packet) {
	s := &b.streams[k]
	if s.sockets == nil {
		return
	}
	conn, to := s.sockets.RTCP, s.rtcp.Destination()
	if s.rtcp.Remote() == s.rtp.Remote() {
		conn, to = s.sockets.Socket, s.rtp.Destination()
	}
	if data, err := b.compound(&s.up.out, &s.down.in, now, feedback); err == nil && to.IsValid() {
		if data = s.srtp.Encrypt(data, now); data != nil {
			_ = conn.WriteTo(data, to) // an error is a lost packet
		}
	}
}

// compound returns SR or RR, SDES and the feedback (RFC 3550 §6.1).
func (b *Bridge) compound(out *sender, in *reception.Receiver, now time.Time, feedback []rtcp.Packet) ([]byte, error) {
	blocks := in.Report(now)
	var report rtcp.Packet = &rtcp.ReceiverReport{SSRC: out.ssrc, Reports: blocks}
	if out.packets != out.reported {
		out.reported = out.packets
		report = &rtcp.SenderReport{
			SSRC: out.ssrc, NTPTime: uint64(now.Unix()+ntpEpoch)<<32 | uint64(now.Nanosecond())<<32/1e9,
			RTPTime: out.clock(now), PacketCount: out.packets, OctetCount: out.octets, Reports: blocks,
		}
	}
	return rtcp.Marshal(append([]rtcp.Packet{report, rtcp.NewCNAMESourceDescription(out.ssrc, b.cname)}, feedback...))
}

// readRTCP notes the sender reports of a compound packet in the receivers of
// their sources, and its feedback in the flow towards its sender. It skips the
// other packets unparsed, so that an extension cannot hide a request.
func readRTCP(compound []byte, now time.Time, to *flow, receivers ...*reception.Receiver) (feedback bool) {
	for p, rest := translator.Next(compound); p != nil; p, rest = translator.Next(rest) {
		switch kind, format := rtcp.PacketType(p[1]), p[0]&0x1f; {
		case kind == rtcp.TypeSenderReport && len(p) >= translator.SenderReportSize:
			for _, r := range receivers {
				r.SenderReport(binary.BigEndian.Uint32(p[4:]), binary.BigEndian.Uint32(p[10:]), now)
			}
		case kind == rtcp.TypeTransportSpecificFeedback && format == rtcp.FormatTLN:
			to.receiveNACK(p, now)
			feedback = true
		case kind == rtcp.TypePayloadSpecificFeedback && (format == rtcp.FormatPLI || format == rtcp.FormatFIR),
			kind == 192: // the FIR of RFC 2032
			to.needsKeyFrame, feedback = true, true
		}
	}
	return feedback
}

func (b *Bridge) pageRTCP(data []byte, now time.Time) {
	if readRTCP(data, now, &b.streams[video].down, &b.streams[audio].up.in, &b.streams[video].up.in) {
		b.requestSIPKeyFrame(now)
	}
}

func (b *Bridge) sipRTCP(k int, data []byte, now time.Time) {
	s := &b.streams[k]
	if s.srtp.Reverse(data); readRTCP(data, now, &s.up, &s.down.in) && k == video {
		b.requestPageKeyFrame(now)
	}
}

// RequestKeyFrame asks the page for a key frame, as the SIP peer's PLI does.
func (b *Bridge) RequestKeyFrame() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.streams[video].up.needsKeyFrame = true
	b.requestPageKeyFrame(time.Now())
}

// keyFrameRequest returns the PLI or FIR for the flow's source if one is due.
// A request that comes too early waits for a later packet of the source.
func (f *flow) keyFrameRequest(own uint32, fir bool, now time.Time) rtcp.Packet {
	if !f.needsKeyFrame || !f.in.Active() || now.Sub(f.requestedAt) < keyFrameInterval {
		return nil
	}
	f.needsKeyFrame, f.requestedAt, f.requestedSeq = false, now, f.out.seq
	if !fir {
		return &rtcp.PictureLossIndication{SenderSSRC: own, MediaSSRC: f.in.SSRC()}
	}
	f.requests++
	return &rtcp.FullIntraRequest{SenderSSRC: own, FIR: []rtcp.FIREntry{{SSRC: f.in.SSRC(), SequenceNumber: f.requests}}}
}

func (b *Bridge) requestPageKeyFrame(now time.Time) {
	s, line := &b.streams[video], b.page.videoLine()
	if request := s.up.keyFrameRequest(s.down.out.ssrc, line.FIR && !line.PLI, now); request != nil {
		b.reportToPage(video, now, request)
	}
}

func (b *Bridge) requestSIPKeyFrame(now time.Time) {
	s, p := &b.streams[video], &b.sip.media[video].peer
	if request := s.down.keyFrameRequest(s.up.out.ssrc, p.fir && !p.pli, now); request != nil {
		b.reportToSIP(video, now, request)
		if !p.pli && !p.fir && b.config.OnKeyFrameNeeded != nil {
			go b.config.OnKeyFrameNeeded()
		}
	}
}
