package alg

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// A call with direct media between two phones has a session only while it is on hold, for the
// music. The holder's edge asks for it, and the held phone's edge has it.
//
// Such a session rewrites only SDP by which no audio goes to the holder. Any other ends the
// session and passes unchanged, so a conversation never depends on the relay. That SDP has
// another direction, so its sender has raised the version, and no o= line needs a change.

// noMusic is a URI parameter in the route set of an emergency call, or of one that began one-way.
const noMusic = ";nomoh"

// MusicAllowed returns Edge.Music for a phone's request, which still has its whole Route.
func MusicAllowed(m *sipmsg.Message) bool {
	if !mayOffer(m) {
		return false
	}
	for route := range m.Values(sipmsg.Route) {
		if strings.Contains(strings.ToLower(route), noMusic) {
			return false
		}
	}
	return true
}

// mayOffer recognises a re-INVITE and an UPDATE.
func mayOffer(m *sipmsg.Message) bool {
	return m.IsRequest() && (m.Method() == "INVITE" || m.Method() == "UPDATE") && m.ToTag() != ""
}

func (e Edge) isPhone() bool { return e.Trunk == "" && !e.Transit }

// mayBeOneWay spares ordinary calls the parser.
func mayBeOneWay(body []byte) bool {
	return bytes.Contains(body, []byte("only")) || bytes.Contains(body, []byte("inactive")) || bytes.Contains(body, []byte(" 0.0.0.0"))
}

// plainAudio returns a message's audio stream, if there is just one, and it can move to the relay
// and back: keys, ICE and a bundle would not survive that.
func plainAudio(m *sipmsg.Message) (audio media, ok bool) {
	text := string(sdp.Body(m))
	parsed, err := sdp.Parse(text, session.MaxStreams)
	all := describe(parsed)
	i := voice(all)
	if err != nil || i < 0 || voice(all[i+1:]) >= 0 {
		return media{}, false
	}
	audio = all[i]
	return audio, audio.RTP.IsValid() && !audio.Encrypted && audio.Ufrag == "" && !strings.Contains(text, "a=group:BUNDLE")
}

// markRoute takes an initial INVITE that may stay direct, and has the edge's Record-Route.
func markRoute(m *sipmsg.Message, e Edge) {
	if !e.isPhone() || !e.Emergency && !mayBeOneWay(m.Body()) {
		return
	}
	if audio, _ := plainAudio(m); !e.Emergency && !audio.Held {
		return
	}
	routes := slices.Collect(m.Elements(sipmsg.RecordRoute))
	if len(routes) > 0 && strings.HasSuffix(routes[0], ">") && !strings.Contains(routes[0], noMusic) {
		m.ReplaceTop(sipmsg.RecordRoute, strings.TrimSuffix(routes[0], ">")+noMusic+">")
	}
}

// wantsMusic removes the holder's request for it, and reports whether a message is a hold that can have music. A
// ring's hub relays the whole call, and plays the music itself.
func (a *ALG) wantsMusic(m *sipmsg.Message, from Direction, e Edge) bool {
	if !mayOffer(m) {
		return false
	}
	marked := private.TakeMusic(m)
	asked := from == access && e.Music || marked && from == core && e.Policy != state.RelayNever
	if !asked || !e.isPhone() || !mayBeOneWay(m.Body()) {
		return false
	}
	st := a.cfg.State()
	if policy, _ := st.Setting(state.MediaRelaySetting); policy == state.RelayNever {
		return false
	}
	audio, ok := plainAudio(m)
	return ok && !audio.direction().Receives() && commonFormat(audio, audio).Rate != 0 && (a.HasAMR() || !audio.needsAMR())
}

// passDirect takes a message within a call that is not relayed at this edge, and refuses none.
// g is the session of a hold, or nil. holds is the result of wantsMusic.
func (a *ALG) passDirect(l *transaction.Layer, g *leg, m *sipmsg.Message, from Direction, e Edge, holds bool) {
	if g != nil {
		d := g.dialog(tagsOf(m, from)[access])
		if d == nil || d.isOutdated(m, from, g.ended) {
			return
		}
		if !g.ended && (a.refreshHold(l, g, d, m, from) || a.continueHold(l, g, d, m, from)) {
			return
		}
		a.endBefore(l, g) // or a successor would play into the conversation
	}
	switch {
	case holds && from == access:
		private.AskForMusic(m)
	case holds:
		if g != nil {
			a.forget(g)
		}
		a.beginHold(l, m, e)
	}
}

// isOutdated recognises a late message of one of the holder's earlier transactions, and the repeated
// 2xx to a request that the held phone has sent before the hold.
func (d *dialog) isOutdated(m *sipmsg.Message, from Direction, ended bool) bool {
	cseq, method := m.CSeq()
	last, ofHolder := d.Offers[core], m.IsRequest() == (from == core)
	if own := d.Offers[access]; !ofHolder && m.Status()/100 == 2 && method != "BYE" {
		return (own == nil || own.InResponse || own.CSeq != cseq) && d.Solicited[access] != int64(cseq)+1
	}
	if !ofHolder || last == nil || last.InResponse || method == "BYE" || m.Status() >= 300 {
		return false
	}
	return cseq < last.CSeq || cseq == last.CSeq && ended
}

// beginHold makes the session for a holder's offer, if it can.
func (a *ALG) beginHold(l *transaction.Layer, m *sipmsg.Message, e Edge) {
	e.User = cmp.Or(e.User, e.Flow.Remote.String())
	g := a.newLeg(m, core, e)
	g.HoldOnly, g.Terminates, g.Dialogs[0].Talked = true, false, true
	if e.webRTC() || !g.staysHeld(m, core) || a.negotiate(g, m.ToTag(), m, core) != 0 {
		a.release(g)
		return
	}
	a.add(g)
	a.save(l, g)
}

// refreshHold takes the offer of a held phone that keeps its address and codec but would send (RFC 6337
// §5.3), and reports whether m is one. The holder gets the direction and the version that it has.
func (a *ALG) refreshHold(l *transaction.Layer, g *leg, d *dialog, m *sipmsg.Message, from Direction) bool {
	if from != access || !mayOffer(m) {
		return false
	}
	sides, index, _ := d.voice()
	was := sides[access]
	now, ok := plainAudio(m)
	if !ok || was.direction() != codecs.RecvOnly || now.direction() != codecs.SendRecv || now.RTP != was.RTP || commonFormat(was, now).Rate == 0 {
		return false
	}
	held := m.Clone()
	part, _ := sdp.Find(held)
	parsed, _ := sdp.Parse(part.Text(), session.MaxStreams) // as plainAudio has
	if len(parsed.Sections) != len(d.Agreed[access]) {
		return false
	}
	var lines []string
	for _, line := range parsed.Lines {
		lines = append(lines, withVersion(line, was.Version-now.Version))
	}
	for i, s := range parsed.Sections {
		if i == index {
			s.Lines = append(slices.DeleteFunc(s.Lines, func(line string) bool { return line == "a=sendrecv" }), "a=recvonly")
		}
		lines = append(append(lines, "m="+strings.Join(s.Fields, " ")), s.Lines...)
	}
	part.Replace(held, sdp.Join(lines))
	if !a.continueHold(l, g, d, held, from) {
		return false
	}
	part, _ = sdp.Find(m)
	part.Replace(m, sdp.Body(held))
	return true
}

// continueHold reports whether the hold outlasts a message. If not, the message is unchanged.
func (a *ALG) continueHold(l *transaction.Layer, g *leg, d *dialog, m *sipmsg.Message, from Direction) bool {
	switch _, method := m.CSeq(); {
	case method == "BYE", m.Status() == 408, m.Status() == 481:
		return false
	case from == core && m.Method() == "INVITE" && len(sdp.Body(m)) == 0:
		return false // a resume would show only in the ACK, when the holder has the relay's address
	case m.Status() >= 300: // a later offer has failed, and not the hold or the call
		return d.Confirmed && d.Offers[from.other()].isAnsweredBy(m)
	case len(sdp.Body(m)) > 0 && !g.staysHeld(m, from), a.negotiate(g, d.Tag, m, from) != 0:
		return false
	}
	d.Confirmed = d.Confirmed || m.Status() >= 200 && len(d.Agreed[access]) > 0 // by UPDATE
	a.save(l, g)
	return true
}

// staysHeld reports whether the session of a hold may rewrite the SDP of a message.
func (g *leg) staysHeld(m *sipmsg.Message, from Direction) bool {
	audio, ok := plainAudio(m)
	if !ok || slices.ContainsFunc(g.Local[:], func(own netip.Addr) bool { return !sameFamily(own, audio.RTP.Addr()) }) {
		return false
	}
	if from == core {
		return !audio.direction().Receives()
	}
	return !audio.direction().Sends()
}
