package offer

import (
	"slices"

	"bellwether/cscf/sipmsg/sdp"
)

// AudioFormats returns the known audio codecs and the telephone events of a section, in its
// order and without Fmtp.
func AudioFormats(s sdp.Section) []Codec {
	m := Media{Codecs: make([]Codec, 0, min(len(s.Fields), MaxCodecs))}
	m.parseMediaLine(s)
	for _, line := range s.Lines {
		if name, value := sdp.SplitLine(line); name == "rtpmap" {
			m.parseAttribute(name, value)
		}
	}
	return slices.DeleteFunc(m.Codecs, func(c Codec) bool { return !c.Valid() || c.Kind() != Audio && c.Name != TelephoneEvent })
}
