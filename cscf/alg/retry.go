package alg

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
)

// Media is settled at the edge of the party that refuses it, below the services. A phone gets the
// INVITE again from its own proxy: with the relay's codecs, and then with the other RTP profile.
// With the same CSeq that would be a merged request (RFC 3261 §8.2.2.2). Each is one lower, so
// that the caller's later requests need no new numbers.

// MaxRetries is the number of INVITEs that a phone can get after the first.
const MaxRetries = 3

// RefusesMedia reports whether a status may mean that an offer has no acceptable codec.
func RefusesMedia(status int) bool { return status == 488 || status == 606 || status == 415 }

// statusMerged is what a phone says to a call that has rung it a moment ago. Another CSeq cures that too.
const statusMerged = 482

func curable(status int) bool { return RefusesMedia(status) || status == statusMerged }

// Offer is what Pass and the proxy take out of an initial INVITE on its way to a phone.
type Offer struct {
	body    []byte
	source  netip.Addr
	relayed bool // the caller
	network bool // the caller is no phone, but a trunk or the media server
}

// OfferOf reads an INVITE as it comes from the core.
func OfferOf(m *sipmsg.Message) Offer {
	return Offer{body: m.Body(), source: sdp.Source(m), relayed: Relayed(m), network: private.TrunkOf(m) != private.Trunk{} || fromMediaServer(m)}
}

// Retry is transaction.Forward.Again for an initial INVITE that was sent to a phone. If the relay
// cannot transcode at present, the refusal gets a Warning with the cause.
func (a *ALG) Retry(r *transaction.Request, sent, refusal *sipmsg.Message, o Offer, e Edge) *sipmsg.Message {
	number, _ := sent.CSeq()
	received, _ := r.Message.CSeq()
	switch {
	case a.ExplainRefusal(sent, refusal):
		return nil
	case !curable(refusal.Status()), number == 0, received-number >= MaxRetries, len(o.body) == 0, e.webRTC():
		return nil
	}
	m := r.Unsent(sent)
	contentType, _ := m.Value(sipmsg.ContentType)
	m.SetBody(contentType, o.body)
	m.Set(sipmsg.CSeq, fmt.Sprint(received, " INVITE"))
	sdp.SetSource(m, o.source)
	if !voiceOf(m).RTP.IsValid() || !a.admitRetry(r.Layer(), attempt{o, m, sent, refusal}, e) || a.Pass(r.Layer(), m, core, e) != 0 {
		return nil
	}
	return m
}

// attempt is an INVITE that a phone has refused.
type attempt struct {
	Offer
	received, sent, refusal *sipmsg.Message
}

// admitRetry changes the phone's session for the next INVITE, and reports whether there is one. It
// begins a session if there is none, also against media.relay if the call is relayed anyway.
func (a *ALG) admitRetry(l *transaction.Layer, t attempt, e Edge) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	st := a.cfg.State()
	policy, _ := st.Setting(state.MediaRelaySetting)
	g, _ := a.find(t.received, core, e)
	if g == nil && (policy != state.RelayNever || t.relayed || st.IsServiceAddr(firstAddress(t.received))) {
		a.begin(l, t.received.Clone(), core, e, nil)
		g, _ = a.find(t.received, core, e)
	}
	received, _ := t.received.CSeq()
	sent, _ := t.sent.CSeq()
	switch {
	case g == nil || g.ended:
		return false
	case g.Retried == received && g.phonesCSeq() < sent: // a predecessor has taken this refusal
		return true
	}
	changed := t.refusal.Status() == statusMerged || a.offerMoreCodecs(g, t)
	if !changed {
		changed = g.changeProfile(t)
	}
	if changed {
		g.Retried, g.RetriedAgain = received, received-sent
		g.forgetForks()
	}
	return changed
}

// offerMoreCodecs reports whether the next offer has more codecs.
func (a *ALG) offerMoreCodecs(g *leg, t attempt) bool {
	audio := voiceOf(t.received)
	if audio.hasOnlySDES() || g.Terminates && audio.Suite != "" {
		audio.Mode = terminated
	}
	if !g.AMR {
		audio.Formats = slices.DeleteFunc(audio.Formats, isAMR)
	}
	if g.Transcodes || !g.lacksCodec(g.Dialogs[0], []media{audio}, core) {
		return false
	}
	if obstacle := a.beginTranscoding(g); obstacle != "" {
		t.refusal.Add(sipmsg.Warning, `399 bellwether "No common codec, and `+obstacle+`"`)
		return false
	}
	if audio.hasOnlySDES() && !g.Terminates && !t.network {
		a.cfg.Log.Info("offer more codecs to a phone; if it answers, the relay decrypts and encrypts the audio", "call", g.CallID)
	}
	return true
}

// changeProfile reports whether the next offer has the other of RTP/AVP and RTP/SAVP. Between phones
// that needs media.srtp to end encryption at the relay, and no phone gets less than that setting asks.
func (g *leg) changeProfile(t attempt) bool {
	offered, refused := voiceOf(t.received), voiceOf(t.sent)
	switch {
	case g.OtherProfile, !t.network && !g.Terminates, !offered.Mode.relayed():
		return false
	case !g.canTerminate(offered, core), offered.ZRTP, offered.Fingerprint != "":
		return false
	case !isSecure(refused.Proto):
		g.Profile = profile{protoSRTP, defaultSuite}
	case isSecure(g.Profile.Proto):
		return false
	}
	g.Terminates, g.OtherProfile = true, true
	return true
}

// phonesCSeq returns the number of the last INVITE that Retry has made.
func (g *leg) phonesCSeq() uint32 { return g.Retried - 1 - g.RetriedAgain }

// retriedBefore reports whether a session, which may be nil, is that of an earlier step of a hunt, in
// which the phone has got the same INVITE more than once.
func (g *leg) retriedBefore(invite *sipmsg.Message) bool {
	number, _ := invite.CSeq()
	return g != nil && g.Retried != 0 && g.Retried == number
}

// resume begins with the offer that an earlier step has come to.
func (g *leg) resume(earlier *leg) {
	if g.Transcodes = g.Transcodes || earlier.Transcodes; earlier.OtherProfile {
		g.Profile, g.Terminates, g.OtherProfile = earlier.Profile, true, true
	}
}

// Superseded reports whether a phone's response is to an INVITE that Retry has replaced.
func (a *ALG) Superseded(m *sipmsg.Message, e Edge) bool {
	number, method := m.CSeq()
	if method != "INVITE" || !curable(m.Status()) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	g, _ := a.find(m, access, e)
	return g != nil && g.Retried != 0 && g.phonesCSeq() < number && number <= g.Retried
}

// raiseCSeq gives the phone's response to a repeated INVITE the caller's number.
func (g *leg) raiseCSeq(m *sipmsg.Message, from Direction) {
	if number, method := m.CSeq(); from == access && !m.IsRequest() && method == "INVITE" && number == g.phonesCSeq() {
		m.Set(sipmsg.CSeq, fmt.Sprint(g.Retried, " INVITE"))
	}
}

// lowerCSeq gives that INVITE, its ACK and its PRACKs the phone's number.
func (g *leg) lowerCSeq(m *sipmsg.Message, from Direction) {
	if from != core {
		return
	}
	switch number, method := m.CSeq(); m.Method() {
	case "INVITE", "ACK":
		if number == g.Retried {
			m.Set(sipmsg.CSeq, fmt.Sprint(g.phonesCSeq(), " ", method))
		}
	case "PRACK":
		rack, _ := m.Value(sipmsg.RAck)
		if f := strings.Fields(rack); len(f) == 3 && f[1] == strconv.FormatUint(uint64(g.Retried), 10) {
			m.Set(sipmsg.RAck, fmt.Sprint(f[0], " ", g.phonesCSeq(), " ", f[2]))
		}
	}
}
