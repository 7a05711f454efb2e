package ibcf

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
)

const (
	maxSections = 16
	g711        = "v=0\r\nm=audio 9 RTP/AVP 8 0\r\na=rtpmap:8 PCMA/8000\r\na=rtpmap:0 PCMU/8000\r\n"
)

// fullOffer is the trunk's SDP for a transfer's target. The last one may be an answer with a
// single codec, so those of the first are added.
func (g *leg) fullOffer(withG711 bool) []byte {
	offer := withCodecs(withoutDirection(g.SDP), string(g.FirstSDP))
	if withG711 {
		return withCodecs(offer, g711)
	}
	return offer
}

// withCodecs appends the audio formats of another description whose payload types are free.
func withCodecs(description []byte, other string) []byte {
	d, audio := audioOf(string(description))
	_, more := audioOf(other)
	if audio == nil || more == nil {
		return description
	}
	for _, format := range more.Fields[3:] {
		if slices.Contains(audio.Fields[3:], format) {
			continue
		}
		audio.Fields = append(slices.Clip(audio.Fields), format)
		for _, line := range more.Lines {
			if name, value := sdp.SplitLine(line); (name == "rtpmap" || name == "fmtp") && strings.HasPrefix(value, format+" ") {
				audio.Lines = append(slices.Clip(audio.Lines), line)
			}
		}
	}
	lines := slices.Clone(d.Lines)
	for _, s := range d.Sections {
		lines = append(append(lines, "m="+strings.Join(s.Fields, " ")), s.Lines...)
	}
	return sdp.Join(lines)
}

// audioOf parses a description, and finds its first audio stream that is in use; nil if there is none.
func audioOf(text string) (sdp.Description, *sdp.Section) {
	d, err := sdp.Parse(text, maxSections)
	i := slices.IndexFunc(d.Sections, func(s sdp.Section) bool { return s.Fields[0] == "audio" && s.Port != 0 })
	if err != nil || i < 0 {
		return d, nil
	}
	return d, &d.Sections[i]
}

// keepFirstSDP is called before the leg's SDP becomes next.
func (g *leg) keepFirstSDP(next []byte) {
	if g.FirstSDP == nil && !slices.Equal(g.SDP, next) {
		g.FirstSDP = g.SDP
	}
}
