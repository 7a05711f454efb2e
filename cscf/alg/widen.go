package alg

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/codec/amr"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// What the relay converts, the cheapest first, with the customary payload types.
var (
	relayCodecs = []session.Format{
		{PT: 8, Name: codecs.PCMA, Rate: 8000}, {PT: 0, Name: codecs.PCMU, Rate: 8000},
		{PT: 9, Name: codecs.G722, Rate: 8000}, {PT: 111, Name: codecs.Opus, Rate: 48000},
	}
	relayEvents = []session.Format{{PT: eventsPT, Name: codecs.TelephoneEvent, Rate: eventsRate}, {PT: 110, Name: codecs.TelephoneEvent, Rate: 48000}}
)

const firstDynamicPT, lastPT = 96, 127

func has(list []session.Format, f session.Format) bool {
	return slices.ContainsFunc(list, func(other session.Format) bool { return matches(other, f) })
}

func matches(f, other session.Format) bool {
	return codecs.Codec{Name: f.Name, Rate: f.Rate, Fmtp: f.Params}.Matches(codecs.Codec{Name: other.Name, Rate: other.Rate, Fmtp: other.Params})
}

func payloadType(f session.Format) string { return strconv.Itoa(int(f.PT)) }

func (m media) convertible() bool {
	return m.Mode.relayed() && m.readable() && commonFormat(m, m).Rate != 0
}

// lacksCodec reports whether the relay has codecs to add to an offer, which has none that its receiver uses.
func (g *leg) lacksCodec(d *dialog, offered []media, from Direction) bool {
	audio, _ := g.converts()
	i, before := voice(offered), d.Agreed[from.other()]
	return i >= 0 && offered[i].convertible() && (i >= len(before) || commonFormat(offered[i], before[i]).Rate == 0) &&
		slices.ContainsFunc(audio, func(f session.Format) bool { return !has(offered[i].Formats, f) })
}

// planCodecs takes a new offer. A trunk keeps a codec that it has named, since a provider may refuse
// a re-INVITE without one with any status, or end the call.
func (a *ALG) planCodecs(g *leg, d *dialog, offered []media, from Direction) {
	if g.Trunk != "" && from == core && d.Confirmed && !g.Transcodes && !g.ended {
		if sides, _, _ := d.voice(); sides[access].convertible() && g.lacksCodec(d, offered, from) {
			a.beginTranscoding(g)
		}
	}
	if !g.Transcodes {
		return
	}
	if g.lacksCodec(d, offered, from) {
		offered[voice(offered)].Widened = true
	}
	if d.Tag != "" { // what a side gets may change though the other's description does not
		g.Renewals[access]++
		g.Renewals[core]++
	}
}

// withCodecs widens an offer, or fits an answer to the offer as it was, and notes the codecs in
// described and offered. offered is nil for an offer.
func (g *leg) withCodecs(d *dialog, parsed sdp.Description, described, offered []media, from Direction) sdp.Description {
	switch i := voice(described); {
	case !g.Transcodes || i < 0 || i >= len(parsed.Sections):
	case offered != nil:
		narrow(&parsed.Sections[i], &described[i], &offered[i])
	case described[i].Widened:
		m := &described[i]
		if m.Added == nil { // else it is a retransmission
			sides, _, _ := d.voice()
			m.Added = g.missingFormats(parsed.Sections[i], *m, sides[from.other()].Formats)
		}
		addFormats(&parsed.Sections[i], m.Added...)
	}
	return parsed
}

// missingFormats begins with those that the receiver uses, which keep their payload types if those are free.
func (g *leg) missingFormats(s sdp.Section, m media, inUse []session.Format) (added []session.Format) {
	own, taken := audioFormats(s), slices.Clone(s.Fields[3:])
	hasEvents := m.AddedEvents != 0 || m.events(0).Rate != 0
	audio, events := g.converts()
	for _, f := range slices.Concat(inUse, audio, events) {
		if has(own, f) || has(added, f) || f.Name == codecs.TelephoneEvent && !hasEvents {
			continue
		}
		for next := uint8(firstDynamicPT); f.PT <= lastPT && slices.Contains(taken, payloadType(f)); next++ {
			f.PT = next
		}
		if f.PT <= lastPT {
			added, taken = append(added, f), append(taken, payloadType(f))
		}
	}
	return added
}

// narrow leaves in an answer only what the offerer has. Without a common codec, see codecFor.
func narrow(s *sdp.Section, answer, offer *media) {
	offer.Codec = session.Format{}
	// The first format may be a common one that the relay does not know.
	known := slices.ContainsFunc(answer.Formats, func(f session.Format) bool { return slices.Index(s.Fields[3:], payloadType(f)) == 0 })
	if !known || !offer.convertible() || !answer.convertible() || commonFormat(*answer, *offer).Rate != 0 {
		removeFormats(s, func(pt string) bool {
			return slices.ContainsFunc(answer.Formats, func(f session.Format) bool { return payloadType(f) == pt && has(offer.Added, f) })
		})
		return
	}
	answer.Codec = commonFormat(*answer, *answer)
	offer.Codec = offer.codecFor(answer.Codec)
	removeFormats(s, func(string) bool { return true })
	addFormats(s, offer.Codec)
	if events := offer.events(offer.Codec.Rate); events.Rate != 0 && (answer.AddedEvents != 0 || answer.events(0).Rate != 0) {
		if addFormats(s, events); answer.AddedEvents != 0 {
			answer.AddedEvents = events.PT
		}
	}
	addBandwidth(s, offer.Codec)
}

func removeFormats(s *sdp.Section, unwanted func(pt string) bool) {
	s.Fields = append(s.Fields[:3:3], slices.DeleteFunc(slices.Clone(s.Fields[3:]), unwanted)...)
	s.Lines = slices.DeleteFunc(slices.Clone(s.Lines), func(line string) bool {
		name, value := sdp.SplitLine(line)
		pt, _, _ := strings.Cut(value, " ")
		return (name == "rtpmap" || name == "fmtp" || name == "rtcp-fb") && unwanted(pt)
	})
}

// addFormats also removes the bandwidth, which was that of other codecs.
func addFormats(s *sdp.Section, formats ...session.Format) {
	s.Lines = slices.DeleteFunc(slices.Clone(s.Lines), func(line string) bool { return strings.HasPrefix(line, "b=AS:") || strings.HasPrefix(line, "b=TIAS:") })
	for _, f := range formats {
		s.Fields = append(slices.Clip(s.Fields), payloadType(f))
		switch line := fmt.Sprintf("a=rtpmap:%d %s/%d", f.PT, f.Name, f.Rate); f.Name {
		case codecs.Opus:
			s.Lines = append(s.Lines, line+"/2") // also for mono (RFC 7587 §7)
		case codecs.AMR, codecs.AMRWB:
			format, _ := amr.Parse(f.Encoding())
			s.Lines = append(s.Lines, line+"/1", "a=fmtp:"+payloadType(f)+" "+format.OwnParams())
		case codecs.TelephoneEvent:
			s.Lines = append(s.Lines, line, "a=fmtp:"+payloadType(f)+" 0-15")
		default:
			s.Lines = append(s.Lines, line)
		}
	}
}

func audioFormats(s sdp.Section) []session.Format { return formatsOf(codecs.AudioFormats(s)) }

func formatsOf(list []codecs.Codec) (formats []session.Format) {
	for _, c := range list {
		formats = append(formats, session.Format{PT: c.PT, Name: c.Name, Rate: c.Rate, Params: c.Fmtp})
	}
	return formats
}
