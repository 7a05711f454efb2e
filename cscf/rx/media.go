package rx

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/offer"
)

const (
	maxStreams   = 4   // of a description
	maxCodecData = 512 // bytes of a stream
)

// Values of Media-Type. Open5GS refuses a whole AAR for most others.
const (
	audio = 0
	video = 1
)

// Values of Flow-Status.
const (
	enabledUplink = iota
	enabledDownlink
	enabled
	disabled
	removed
)

// stream is one party's end of an audio or video stream.
type stream struct {
	Number     uint32 // of the m-line, from 1
	Type       uint32
	RTP, RTCP  netip.AddrPort
	Mux        bool
	Direction  offer.Direction
	AS, RS, RR uint32 // bit/s; 0: not given
	Codecs     string // the m-line with its rtpmap and fmtp lines
}

// parseStreams returns the streams of a description that need a bearer.
func parseStreams(body []byte) (streams []stream, ok bool) {
	typed, err := offer.Parse(body)
	if err != nil {
		return nil, false
	}
	d, _ := sdp.Parse(string(body), offer.MaxMedia) // as offer.Parse did
	for i, m := range typed.Media {
		kind := slices.Index([]string{audio: "audio", video: "video"}, m.Kind)
		if kind < 0 || m.Port == 0 || strings.HasPrefix(m.Proto, "TCP") || len(streams) == maxStreams {
			continue
		}
		s := stream{
			Number: uint32(i + 1), Type: uint32(kind), RTP: netip.AddrPortFrom(m.Addr, m.Port), RTCP: m.RTCP(),
			Mux: m.RTCPMux, Direction: m.Direction, AS: min(m.Bandwidth, math.MaxInt32/1000) * 1000,
		}
		s.addCodecLine("m=" + strings.Join(d.Sections[i].Fields, " "))
		for _, line := range slices.Concat(d.Lines, d.Sections[i].Lines) {
			s.read(line)
		}
		streams = append(streams, s)
	}
	return streams, true
}

func (s *stream) read(line string) {
	switch name, value := sdp.SplitLine(line); name {
	case "rtpmap", "fmtp":
		s.addCodecLine(line)
	case "b=":
		modifier, number, _ := strings.Cut(strings.TrimSpace(value), ":")
		switch rate, _ := strconv.ParseUint(number, 10, 31); modifier {
		case "RS":
			s.RS = uint32(rate)
		case "RR":
			s.RR = uint32(rate)
		}
	}
}

func (s *stream) addCodecLine(line string) {
	if len(s.Codecs)+len(line) < maxCodecData {
		s.Codecs += line + "\n"
	}
}

// flow is the two ends of RTP or of RTCP, by side.
type flow [2]netip.AddrPort

func (f flow) valid() bool {
	usable := func(at netip.AddrPort) bool { return at.IsValid() && at.Port() != 0 && !at.Addr().IsUnspecified() }
	return usable(f[Phone]) && usable(f[Far]) && f[Phone].Addr().Is4() == f[Far].Addr().Is4()
}

// component is a Media-Component-Description.
type component struct {
	Number, Type, Status uint32
	UL, DL, RS, RR       uint32
	RTP, RTCP            flow
	Codecs               [2]string // Codec-Data, by side
}

func isVideo(c component) bool { return c.Type == video }

func findComponent(all []component, number uint32) int {
	return slices.IndexFunc(all, func(c component) bool { return c.Number == number })
}

// components maps an offer and its answer (TS 29.213 §6.2). before is the result of the last
// exchange, whose addresses stay in a hold by c=0.0.0.0.
func components(offerer Side, offered, answered []stream, before []component) (all []component) {
	for _, answer := range answered {
		i := slices.IndexFunc(offered, func(s stream) bool { return s.Number == answer.Number })
		if i < 0 {
			continue
		}
		var ends [2]stream
		ends[offerer], ends[offerer.other()] = offered[i], answer
		ends[offerer].Codecs, ends[offerer.other()].Codecs = "offer\n"+offered[i].Codecs, "answer\n"+answer.Codecs
		phone, far := ends[Phone], ends[Far]
		c := component{
			Number: answer.Number, Type: answer.Type, Status: flowStatus[phone.Direction&far.Direction.Reverse()],
			UL: cmp.Or(far.AS, phone.AS), DL: cmp.Or(phone.AS, far.AS), // b=AS is what its author receives
			RS: cmp.Or(answer.RS, offered[i].RS), RR: cmp.Or(answer.RR, offered[i].RR),
			RTP: flow{phone.RTP, far.RTP}, Codecs: [2]string{"uplink\n" + phone.Codecs, "downlink\n" + far.Codecs},
		}
		if !phone.Mux || !far.Mux {
			c.RTCP = flow{phone.RTCP, far.RTCP}
		} else {
			c.Status = enabled // RTCP passes also on hold
		}
		if j := findComponent(before, c.Number); j >= 0 && !c.RTP.valid() {
			c.RTP, c.RTCP = before[j].RTP, before[j].RTCP
		}
		if c.RTP.valid() {
			all = append(all, c)
		}
	}
	return all
}

// flowStatus is by what the phone does.
var flowStatus = [...]uint32{offer.Inactive: disabled, offer.SendOnly: enabledUplink, offer.RecvOnly: enabledDownlink, offer.SendRecv: enabled}

// withRemoved adds the granted components that are no longer wanted, since a PCRF keeps what an AAR omits.
func withRemoved(wanted, granted []component) []component {
	all := slices.Clone(wanted)
	for _, c := range granted {
		if findComponent(wanted, c.Number) < 0 {
			c.Status = removed
			all = append(all, c)
		}
	}
	return all
}
