package offer

import (
	"slices"

	"bellwether/cscf/sipmsg/sdp"
)

// AudioFormats returns the known audio codecs, the supported variants of AMR and the telephone
// events of a section, in its order. Only AMR has Fmtp: its amr.Format.Params.
func AudioFormats(s sdp.Section) []Codec {
	m := Media{Codecs: make([]Codec, 0, min(len(s.Fields), MaxCodecs))}
	m.parseMediaLine(s)
	if m.parseOnly("rtpmap", s); slices.ContainsFunc(m.Codecs, Codec.isAMR) {
		m.parseOnly("fmtp", s)
	}
	formats := m.Codecs[:0]
	for _, c := range m.Codecs {
		f, isAMR := c.AMRFormat()
		if c.Fmtp = f.Params(); c.Valid() && (isAMR || c.Kind() == Audio || c.Name == TelephoneEvent) {
			formats = append(formats, c)
		}
	}
	return formats
}

func (m *Media) parseOnly(attribute string, s sdp.Section) {
	for _, line := range s.Lines {
		if name, value := sdp.SplitLine(line); name == attribute {
			m.parseAttribute(name, value)
		}
	}
}
