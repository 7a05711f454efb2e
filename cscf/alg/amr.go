package alg

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/codec/amr"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// A session knows AMR only if the gateway had its program when the session began. With the
// program, a call that is known to need it is relayed even without a NAT.

var (
	codecsWithAMR = slices.Concat(relayCodecs, formatsOf(codecs.AMRCodecs))
	eventsWithAMR = slices.Concat(relayEvents, []session.Format{{PT: 116, Name: codecs.TelephoneEvent, Rate: 16000}})
)

// HasAMR reports whether new sessions can convert AMR.
func (a *ALG) HasAMR() bool { return a.gatewayHasAMR.Load() }

// converts returns what the session can add to an offer.
func (g *leg) converts() (audio, events []session.Format) {
	if g.AMR {
		return codecsWithAMR, eventsWithAMR
	}
	return relayCodecs, relayEvents
}

func isAMR(f session.Format) bool { return f.Name == codecs.AMR || f.Name == codecs.AMRWB }

func withoutAMR(described []media) {
	for i := range described {
		described[i].Formats = slices.DeleteFunc(described[i].Formats, isAMR)
	}
}

// needsAMR reports whether a stream has AMR, and no other codec of the relay.
func (m media) needsAMR() bool {
	return slices.ContainsFunc(m.Formats, isAMR) && commonFormat(m, media{Formats: relayCodecs}).Rate == 0
}

// lacksKnownCodec reports whether an initial INVITE has no codec that the party at an edge is known
// to have: AMR for a handset, and G.711 for a trunk or a browser.
func (a *ALG) lacksKnownCodec(invite *sipmsg.Message, from Direction, e Edge) bool {
	switch {
	case from != core || !a.HasAMR():
		return false
	case e.SIM:
		audio := voiceOf(invite)
		return audio.convertible() && !slices.ContainsFunc(audio.Formats, isAMR)
	}
	return (e.Trunk != "" || e.webRTC()) && voiceOf(invite).needsAMR()
}

// codecFor returns the codec of an offer that is converted to another: its first. But AMR-WB costs
// twice as much as AMR, and adds nothing to G.711.
func (m media) codecFor(other session.Format) session.Format {
	first := commonFormat(m, m)
	i := slices.IndexFunc(m.Formats, func(f session.Format) bool { return f.Name == codecs.AMR })
	if i >= 0 && first.Name == codecs.AMRWB && (other.Name == codecs.PCMA || other.Name == codecs.PCMU) {
		return m.Formats[i]
	}
	return first
}

// voiceOf returns the first audio stream of a message; zero if there is none.
func voiceOf(m *sipmsg.Message) media {
	parsed, err := sdp.Parse(string(sdp.Body(m)), session.MaxStreams)
	if all := describe(parsed); err == nil && voice(all) >= 0 {
		return all[voice(all)]
	}
	return media{}
}

// fromHandset recognises a response by its access network (RFC 7315 §4.4), or by the codecs that it lists.
func fromHandset(m *sipmsg.Message) bool {
	for network := range m.Named("P-Access-Network-Info") {
		if strings.HasPrefix(strings.ToUpper(network), "3GPP-") {
			return true
		}
	}
	return bytes.Contains(m.Body(), []byte(" AMR"))
}

// ExplainRefusal names the missing package in the refusal of an INVITE, if one party has only
// AMR and the other seems to lack it. It reports whether it has done so.
func (a *ALG) ExplainRefusal(invite, refusal *sipmsg.Message) bool {
	if a.gatewayHasAMR.Load() || !RefusesMedia(refusal.Status()) {
		return false
	}
	offered := voiceOf(invite)
	explains := offered.needsAMR()
	if fromHandset(refusal) { // without G.711 in the offer, the relay's other codecs may still do
		explains = !slices.ContainsFunc(offered.Formats, isAMR) && commonFormat(offered, media{Formats: relayCodecs[:2]}).Rate != 0
	}
	if missing := (amr.MissingError{}); explains {
		*refusal = *refusal.Response(refusal.Status(), missing.ReasonPhrase(), "")
		refusal.Add(sipmsg.Warning, "305 bellwether "+sipmsg.Quote(missing.Error()))
	}
	return explains
}

// addBandwidth completes an answer with AMR, by which a handset's bearer is sized.
func addBandwidth(s *sdp.Section, f session.Format) {
	if format, ok := amr.Parse(f.Encoding()); ok {
		at := slices.IndexFunc(s.Lines, func(line string) bool { return !strings.HasPrefix(line, "i=") && !strings.HasPrefix(line, "c=") })
		s.Lines = slices.Insert(s.Lines, max(at, 0), fmt.Sprint("b=AS:", format.Bandwidth()))
	}
}
