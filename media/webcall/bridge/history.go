package bridge

import (
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"bellwether/media/stream/secure"
)

const (
	historySize = secure.RetransmitWindow // packets
	// creditPerPacket is how many retransmissions a receiver may ask for with each packet that it
	// is sent. That bounds the traffic and the goroutines that a flood of NACKs causes.
	creditPerPacket = 2
	maxCredit       = creditPerPacket * historySize
)

// history keeps the last video packets towards one side, and answers its NACKs (RFC 4585 §6.2.1)
// with Pion's responder. A packet is repeated as it was, so SRTP encrypts it to the same bytes.
type history struct {
	packets interceptor.RTPWriter
	nacks   interceptor.RTCPReader
	credit  int
}

// original marks a packet that the responder passes on as it stores it.
var original = interceptor.Attributes{"original": true}

// newHistory returns a history that calls resend on other goroutines.
func newHistory(ssrc uint32, resend func(*history, packet)) *history {
	factory, _ := nack.NewResponderInterceptor(nack.ResponderSize(historySize), nack.DisableCopy())
	responder, _ := factory.NewInterceptor("") // both fail only for invalid options
	h := new(history)
	info := &interceptor.StreamInfo{SSRC: ssrc, RTCPFeedback: []interceptor.RTCPFeedback{{Type: "nack"}}}
	h.packets = responder.BindLocalStream(info, interceptor.RTPWriterFunc(func(_ *rtp.Header, data []byte, a interceptor.Attributes) (int, error) {
		if p, ok := parsePacket(data); ok && a.Get("original") == nil {
			resend(h, p)
		}
		return len(data), nil
	}))
	h.nacks = responder.BindRTCPReader(interceptor.RTCPReaderFunc(func(data []byte, a interceptor.Attributes) (int, interceptor.Attributes, error) {
		return len(data), a, nil
	}))
	return h
}

func (h *history) add(p packet) {
	h.credit = min(h.credit+creditPerPacket, maxCredit)
	data := p.append(make([]byte, 0, headerSize+len(p.payload)))
	_, _ = h.packets.Write(&rtp.Header{SSRC: p.ssrc, SequenceNumber: p.seq}, data, original) // our writer does not fail
}

// receiveNACK has packets of the flow sent again, or a key frame if they are not kept.
func (f *flow) receiveNACK(data []byte, now time.Time) {
	var request rtcp.TransportLayerNack
	if request.Unmarshal(data) != nil || request.MediaSSRC != f.out.ssrc {
		return
	}
	var granted []uint16
	for _, pair := range request.Nacks {
		for seq := range pair.Range {
			if f.givenUp != nil && seq == *f.givenUp && !f.needsKeyFrame && now.Sub(f.requestedAt) >= keyFrameInterval {
				f.needsKeyFrame, f.givenUp = true, nil // a key frame would have ended the NACKs, so the request was lost
			}
			if f.sent != nil && f.out.seq-seq < historySize && f.sent.credit > 0 {
				f.sent.credit--
				granted = append(granted, seq)
			} else if f.requestedAt.IsZero() || f.out.seq-seq < f.out.seq-f.requestedSeq {
				f.needsKeyFrame = true // the last request does not cover this packet
			}
		}
	}
	if len(granted) == 0 {
		return
	}
	request.Nacks = rtcp.NackPairsFromSequenceNumbers(granted)
	if data, err := request.Marshal(); err == nil {
		_, _, _ = f.sent.nacks.Read(data, nil) // an error is a lost NACK
	}
}
