package offer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The encoding names as Parse spells them, whatever their case in the input.
const (
	Opus           = "opus"
	G722           = "G722"
	PCMU           = "PCMU"
	PCMA           = "PCMA"
	H264           = "H264"
	VP8            = "VP8"
	TelephoneEvent = "telephone-event"
)

// Codec is a payload type with its a=rtpmap and a=fmtp.
type Codec struct {
	PT   uint8
	Name string
	Rate uint32 // of the RTP clock, in Hz
	Fmtp string
}

// known lists the codecs in the default order, with their static or customary
// payload types.
var known = []Codec{
	{PT: 111, Name: Opus, Rate: 48000},
	{PT: 9, Name: G722, Rate: 8000},
	{PT: 0, Name: PCMU, Rate: 8000},
	{PT: 8, Name: PCMA, Rate: 8000},
	{PT: 97, Name: H264, Rate: 90000},
	{PT: 96, Name: VP8, Rate: 90000},
}

// Codecs returns the names of the known codecs in the default order of preference.
func Codecs() []string {
	names := make([]string, len(known))
	for i, c := range known {
		names[i] = c.Name
	}
	return names
}

// Lookup returns the known codec of a name in any case, with its static or
// customary payload type.
func Lookup(name string) (Codec, bool) {
	for _, c := range known {
		if strings.EqualFold(c.Name, name) {
			return c, true
		}
	}
	return Codec{}, false
}

// Kind returns Audio or Video for a known codec at its proper rate, else "".
func (c Codec) Kind() string {
	switch k, ok := Lookup(c.Name); {
	case !ok || k.Rate != c.Rate:
		return ""
	case c.Rate == 90000:
		return Video
	}
	return Audio
}

// Valid reports whether Parse could have returned c. Payload types 64 to 95
// are not valid, since they cannot be told from RTCP (RFC 5761 §4).
func (c Codec) Valid() bool {
	return (c.PT < 64 || c.PT >= 96 && c.PT < 128) && isToken(c.Name) && c.Rate > 0 && c.Fmtp == cleanFmtp(c.Fmtp)
}

// Matches reports whether packets of c can be passed on as d. Payload types do
// not matter. H.264 also needs the same packetization mode and profile
// (RFC 6184 §8.2.2). Baseline and Constrained Baseline count as one profile,
// because phones answer one with the other and encode the constrained subset.
// AMR needs the same payload format.
func (c Codec) Matches(d Codec) bool {
	if c.Name != d.Name || c.Rate != d.Rate {
		return false
	}
	if c.isAMR() {
		return c.samePayloadFormat(d)
	}
	return c.Name != H264 || c.packetizationMode() == d.packetizationMode() && c.profile() == d.profile()
}

// Find returns the first codec of list that matches c.
func Find(list []Codec, c Codec) (Codec, bool) {
	if i := slices.IndexFunc(list, c.Matches); i >= 0 {
		return list[i], true
	}
	return Codec{}, false
}

// Common returns the codecs of list that match one of other, in the order and
// with the payload types of list.
func Common(list, other []Codec) []Codec {
	var common []Codec
	for _, c := range list {
		if slices.ContainsFunc(other, c.Matches) {
			common = append(common, c)
		}
	}
	return common
}

// maxVariants is how many variants of H.264 Select keeps. A browser offers
// about ten, which would make an INVITE too large for a datagram.
const maxVariants = 3

// Select returns the known codecs of a kind in list that names allows, in the
// order of names and without duplicates. Of H.264 it keeps three variants,
// Baseline first.
func Select(list []Codec, kind string, names []string) []Codec {
	var selected []Codec
	for _, name := range names {
		variants := 0
		for _, baseline := range []bool{true, false} {
			for _, c := range list {
				if c.Kind() == kind && strings.EqualFold(c.Name, name) && (c.profile() == profileBaseline) == baseline &&
					variants < maxVariants && !slices.ContainsFunc(selected, c.Matches) {
					selected = append(selected, c)
					variants++
				}
			}
		}
	}
	return selected
}

// Limit returns c with its H.264 level lowered to that of d, if d states a
// lower one. Other codecs are returned as they are.
func (c Codec) Limit(d Codec) Codec {
	own, other := c.profileLevel(), d.profileLevel()
	if c.Name == H264 && c.param(profileLevelID) != "" && d.param(profileLevelID) != "" && other&0xff < own&0xff {
		lowered := fmt.Sprintf("%06x", own&^0xff|other&0xff)
		c.Fmtp = cleanFmtp(strings.Replace(c.Fmtp, "="+c.param(profileLevelID), "="+lowered, 1))
	}
	return c
}

const (
	profileLevelID  = "profile-level-id"
	profileBaseline = 0x42
)

func (c Codec) param(name string) string {
	for p := range strings.SplitSeq(c.Fmtp, ";") {
		if k, v, _ := strings.Cut(p, "="); strings.EqualFold(k, name) {
			return v
		}
	}
	return ""
}

func (c Codec) packetizationMode() string {
	if mode := c.param("packetization-mode"); mode != "" {
		return mode
	}
	return "0"
}

// profileLevel returns profile-level-id, by default Baseline at level 1 (RFC 6184 §8.1).
func (c Codec) profileLevel() uint64 {
	v, err := strconv.ParseUint(c.param(profileLevelID), 16, 24)
	if err != nil {
		return 0x42000a
	}
	return v
}

// profile returns profile_idc, or that of Baseline for the other spellings of
// Baseline in table 5 of RFC 6184.
func (c Codec) profile() byte {
	v := c.profileLevel()
	idc, constraints := byte(v>>16), byte(v>>8)
	if (idc == 0x4d || idc == 0x58) && constraints&0x80 != 0 {
		return profileBaseline
	}
	return idc
}

const maxFmtp = 256

// cleanFmtp keeps the parameters that consist of tokens, as far as they fit
// into maxFmtp bytes.
func cleanFmtp(s string) string {
	var kept []string
	size := 0
	for p := range strings.SplitSeq(s, ";") {
		p = strings.TrimSpace(p)
		name, value, assigns := strings.Cut(p, "=")
		valid := isToken(name) && isToken(value) || !assigns && consistsOf(p, "-,", maxToken)
		valid = valid || strings.EqualFold(name, "mode-set") && consistsOf(value, ", ", maxToken)
		if valid && size+len(p) <= maxFmtp {
			kept = append(kept, p)
			size += len(p) + 1
		}
	}
	return strings.Join(kept, ";")
}
