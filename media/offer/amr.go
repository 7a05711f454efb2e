package offer

import "bellwether/media/codec/amr"

// The codecs of handsets. They are not among Codecs, since browsers lack them and a node may.
const (
	AMR   = amr.Name
	AMRWB = amr.WidebandName
)

// AMRCodecs has both in both payload formats, the cheapest first.
var AMRCodecs = []Codec{
	{PT: 112, Name: AMR, Rate: 8000}, {PT: 113, Name: AMR, Rate: 8000, Fmtp: "octet-align=1"},
	{PT: 114, Name: AMRWB, Rate: 16000}, {PT: 115, Name: AMRWB, Rate: 16000, Fmtp: "octet-align=1"},
}

func (c Codec) isAMR() bool { return c.Name == AMR || c.Name == AMRWB }

// Encoding returns the name of c for package codec.
func (c Codec) Encoding() string {
	if c.isAMR() && c.Fmtp != "" {
		return c.Name + ";" + c.Fmtp
	}
	return c.Name
}

// AMRFormat reports false for another codec, and for a variant that is not supported.
func (c Codec) AMRFormat() (amr.Format, bool) {
	f, ok := amr.Parse(c.Encoding())
	return f, ok && f.Rate() == int(c.Rate)
}

func (c Codec) samePayloadFormat(d Codec) bool {
	own, ok := c.AMRFormat()
	other, otherOK := d.AMRFormat()
	return ok && otherOK && own.OctetAligned == other.OctetAligned
}
