package alg

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// A party holds by no longer receiving (RFC 3264 §8.4), and the other one hears music
// (TS 24.610). If two sessions of a call play it, the later one yields as to a PBX.

func fromMediaServer(m *sipmsg.Message) bool {
	contact, _ := m.Value(sipmsg.Contact)
	return strings.Contains(contact, "@media.invalid")
}

// voice returns the index of the first audio stream that is in use, or -1.
func voice(all []media) int {
	return slices.IndexFunc(all, func(m media) bool { return m.Kind == session.Audio && m.Mode.relayed() })
}

// voice returns the agreed audio by side, if the relay can add packets to it.
func (d *dialog) voice() (sides [2]media, index int, ok bool) {
	if index = voice(d.Agreed[access]); index < 0 {
		return sides, index, false
	}
	sides = [2]media{d.Agreed[access][index], d.Agreed[core][index]}
	return sides, index, sides[access].readable() || sides[core].readable()
}

func (m media) readable() bool { return m.Mode == terminated || !m.Encrypted }

func (m media) direction() codecs.Direction { return codecs.SendRecv &^ m.Stopped }

// noteParties takes a message before its SDP takes effect.
func (g *leg) noteParties(d *dialog, m *sipmsg.Message, from Direction) {
	if from == core && fromMediaServer(m) {
		d.MediaServer = true
	}
	if sides, i, _ := d.voice(); i >= 0 && d.Confirmed && !sides[access].Held && !sides[core].Held {
		d.Talked = true
	}
	if g.Plays && g.Trunk != "" {
		d.TakesInfo[from] = d.TakesInfo[from] || takesInfo(m, from)
	}
}

// hearsMusic reports whether a side gets music when it is held. A call that began one-way, such
// as a page or a chat, is not on hold. The IBCF hides whether its core side is the media server.
func (g *leg) hearsMusic(d *dialog, side Direction) bool {
	return g.Plays && d.Talked && !g.Emergency && (side == access || g.Trunk == "" && !d.MediaServer && !g.HoldOnly)
}

// withMusic edits the SDP of a holder, so that the other side accepts the music, and the answer
// to that, so that it fits the holder's own offer. offered is nil for an offer.
func (g *leg) withMusic(d *dialog, parsed sdp.Description, described, offered []media, from Direction) sdp.Description {
	i := voice(described)
	if i < 0 || len(described) != len(parsed.Sections) || !g.hearsMusic(d, access) {
		return parsed
	}
	m, allowed := described[i], codecs.SendRecv
	if offered != nil {
		allowed = offered[i].direction().Reverse()
	}
	switch own := m.direction(); {
	case !m.readable():
	case !own.Receives() && allowed.Sends() && g.hearsMusic(d, from.other()) && commonFormat(m, m).Rate != 0:
		if own == codecs.Inactive || m.RTP.Addr().IsUnspecified() {
			return g.withDirection(parsed, described, i, codecs.SendOnly)
		}
	case allowed == codecs.Inactive && own != allowed:
		return g.withDirection(parsed, described, i, allowed)
	}
	return parsed
}

// withDirection changes the direction of one stream. That of the others stays, but as an
// attribute of their own, and not by the address 0.0.0.0.
func (g *leg) withDirection(d sdp.Description, described []media, index int, direction codecs.Direction) sdp.Description {
	edit := func(lines []string, relayed bool) (out []string) {
		for _, line := range lines {
			if name, _ := sdp.SplitLine(line); name == "c=" && relayed {
				out = append(out, "c="+sdp.Connection(g.Local[access])) // see rewriteLines
			} else if _, isDirection := stoppedBy[name]; !isDirection {
				out = append(out, line)
			}
		}
		return out
	}
	out := sdp.Description{Lines: edit(d.Lines, true)}
	for i, s := range d.Sections {
		own, relayed := described[i].direction(), described[i].Mode != bypassed
		if i == index {
			own = direction
		}
		if !relayed {
			s.Lines = standalone(d, s)[1:]
		}
		s.Lines = append(edit(s.Lines, relayed), "a="+own.String())
		out.Sections = append(out.Sections, s)
	}
	return out
}

// stoppedBy has media.Stopped by attribute.
var stoppedBy = map[string]codecs.Direction{"sendrecv": 0, "sendonly": codecs.RecvOnly, "recvonly": codecs.SendOnly, "inactive": codecs.SendRecv}

// commonFormat returns the first codec of a description that the receiver has, with the receiver's payload type.
func commonFormat(m, receiver media) session.Format {
	for _, f := range m.Formats {
		for _, own := range receiver.Formats {
			if matches(own, f) && f.Name != codecs.TelephoneEvent {
				if strings.Contains(f.Params, "mode-set") { // it binds both directions (RFC 4867 §8.3.1)
					own.Params = f.Params
				}
				return own
			}
		}
	}
	return session.Format{}
}

// play returns what the relay plays to a side; the country of a ringback is left to add.
func (g *leg) play(d *dialog, side Direction) session.Play {
	sides, _, ok := d.voice()
	if !ok || !g.Plays || !sides[side].direction().Receives() {
		return session.Play{}
	}
	format, other := cmp.Or(sides[side].Codec, commonFormat(sides[d.Offerer.other()], sides[side])), sides[side.other()].direction()
	switch toTrunk := g.Trunk != "" && side == access; {
	case format.Rate != 0 && toTrunk && g.Ringback:
		return session.Play{Sound: session.Ringback, Format: format}
	case format.Rate != 0 && !other.Receives() && g.hearsMusic(d, side):
		return session.Play{Sound: session.Music, Format: format, Yields: other.Sends()}
	case toTrunk && other == codecs.SendRecv && (d.Confirmed || g.Caller == core): // early media would end a caller's own ringback
		return session.Play{Sound: session.Silence, Format: format}
	}
	return session.Play{}
}

// noteMusic follows an answer. A stream that has had music stays renumbered.
func (g *leg) noteMusic(d *dialog) {
	for side := range d.HadMusic {
		d.HadMusic[side] = d.HadMusic[side] || g.play(d, Direction(side)).Sound == session.Music
	}
}

// addSounds completes the session of a dialog.
func (g *leg) addSounds(st *state.State, d *dialog, streams []session.Stream) {
	sides, i, ok := d.voice()
	if !ok || !g.Plays {
		return
	}
	s := &streams[i]
	s.Held = s.Held || g.Ringback
	ends := [2]*session.Side{&s.Access, &s.Core}
	for _, side := range [...]Direction{access, core} {
		end, source := ends[side], ends[side.other()]
		if end.Play = g.play(d, side); end.Play.Sound == session.Ringback {
			country, _ := st.Setting(state.CountrySetting)
			end.Play.Sound += session.Sound(country)
		}
		source.Splice = source.Splice || d.HadMusic[side]
		source.NewSSRC = g.HoldOnly
		g.addKeys(end, sides, side)
		d.addCodecs(end, sides, side)
	}
}

// SetRingback says whether the trunk of a call hears a ringing tone. l is as in Pass.
func (a *ALG) SetRingback(l *transaction.Layer, callID string, e Edge, on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g := a.atEdge(callID, e); g != nil && g.Plays && g.Ringback != on && !g.Emergency {
		g.Ringback = on
		a.save(l, g)
	}
}

// atEdge returns the running session of a call at an edge, or nil.
func (a *ALG) atEdge(callID string, e Edge) *leg {
	for _, g := range a.calls[callID] {
		if g.Edge == e.ID && g.Trunk == e.Trunk && !g.ended {
			return g
		}
	}
	return nil
}
