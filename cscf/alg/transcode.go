package alg

import (
	"cmp"
	"slices"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/codec"
	codecs "bellwether/media/offer"
	"bellwether/media/relay/session"
)

// A session transcodes only after an offer was refused, or is known to lack its receiver's codecs. From
// then on, an offer that its receiver is not known to take gets the relay's other codecs; see widen.go.

// widensFirstOffer reports whether a new session does not wait for a 488. A provider may refuse AMR
// with any status, so an emergency call does not wait for processor time either.
func (a *ALG) widensFirstOffer(g *leg, invite *sipmsg.Message, e Edge) bool {
	h := a.hostOf(g.Host)
	return g.AMR && a.lacksKnownCodec(invite, g.Caller, e) && !h.codecsDown && (g.Emergency || h.hasCodecTime())
}

// Transcode is called when an offer of a call was refused for its media. It reports whether the
// offer is worth passing again: there are codecs to add, and the processor time is set aside.
// l is as in Pass.
func (a *ALG) Transcode(l *transaction.Layer, callID string, e Edge) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.atEdge(callID, e)
	if g == nil || !g.mayHaveLackedCodec() {
		return false
	}
	if g.Transcodes { // a predecessor has taken this refusal
		return true
	}
	if a.beginTranscoding(g) != "" {
		return false
	}
	g.forgetForks()
	a.save(l, g)
	return true
}

// beginTranscoding admits a session, or says why not. Without the codec process even an emergency
// call is refused, so that it can take another way.
func (a *ALG) beginTranscoding(g *leg) (obstacle string) {
	h := a.hostOf(g.Host)
	if h.codecsDown { // the gateway has logged the cause
		h.refused.CodecProcess++
		return "the codec process is down"
	}
	if g.shares[0].Budget = h.codecs; !g.shares[0].Take(codecs.Opus) && !g.Emergency {
		h.refused.CPU++
		a.cfg.Log.Warn("refuse a call without a common codec: the node has no processor time left to transcode it", "call", g.CallID)
		return "no processor time left to transcode"
	}
	g.Transcodes = true
	return ""
}

// forgetForks prepares for a repeated INVITE, to which the callee may use the tag of an early dialog again.
func (g *leg) forgetForks() {
	if g.confirmed() == nil {
		g.Dialogs, g.Active = g.Dialogs[:1], ""
	}
}

// mayHaveLackedCodec reports whether an unanswered offer would get more codecs.
func (g *leg) mayHaveLackedCodec() bool {
	d := cmp.Or(g.confirmed(), g.Dialogs[0])
	for from, o := range d.Offers {
		if g.Plays && o != nil && !o.Answered && g.lacksCodec(d, o.Media, Direction(from)) && !o.Media[voice(o.Media)].Widened {
			return true
		}
	}
	return false
}

// charge brings a session's part of the budget up to date. Until its codecs are known, that is
// the cost of Opus. The two laws of G.711 cost as much as G.722, for the pipes.
func (a *ALG) charge(g *leg) {
	if !g.Transcodes {
		return
	}
	sides, _, _ := g.dialog(g.Active).voice()
	names := [2]string{cmp.Or(sides[access].Codec.Name, codecs.Opus), sides[core].Codec.Name}
	if g.confirmed() != nil && sides[access].Mode.relayed() && sides[access].Codec.Rate == 0 { // they have a common one
		names[0] = ""
	} else if codec.Cost(names[0])+codec.Cost(names[1]) == 0 {
		names[0] = codecs.G722
	}
	for i, name := range names {
		if g.shares[i].Budget = a.hostOf(g.Host).codecs; g.ended || a.isStopped() {
			g.shares[i].Close()
		} else {
			g.shares[i].Force(name)
		}
	}
}

// addCodecs completes one side of a session's audio. An answerer should send with the payload
// types of the offer, but some use their own.
func (d *dialog) addCodecs(end *session.Side, sides [2]media, side Direction) {
	own, other := sides[side], sides[side.other()]
	if own.Codec.Rate == 0 {
		return
	}
	end.Events = own.events(own.Codec.Rate)
	if end.Codec, end.Sends = own.Codec, own.Formats; side != d.Offerer {
		offered := slices.DeleteFunc(slices.Concat(other.Formats, other.Added), func(f session.Format) bool { return !has(own.Formats, f) })
		end.Sends = append(offered, own.Formats...)
	}
}
