package alg

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
)

// A phone that refuses the codecs of a relayed call gets the INVITE once more from its own proxy.
// With the same CSeq that would be a merged request (RFC 3261 §8.2.2.2). It is one lower, so
// that the caller's later requests need no new numbers.

// RefusesMedia reports whether a status may mean that an offer has no acceptable codec.
func RefusesMedia(status int) bool { return status == 488 || status == 606 || status == 415 }

// Offer is what Pass and the proxy take out of an initial INVITE on its way to a phone.
type Offer struct {
	body           []byte
	source         netip.Addr
	relayed, trunk bool // the caller
}

// OfferOf reads an INVITE as it comes from the core.
func OfferOf(m *sipmsg.Message) Offer {
	return Offer{body: m.Body(), source: sdp.Source(m), relayed: Relayed(m), trunk: private.TrunkOf(m) != private.Trunk{}}
}

// Retry is transaction.Forward.Again for an initial INVITE that was sent to a phone. If the relay
// cannot transcode at present, the refusal gets a Warning with the cause.
func (a *ALG) Retry(r *transaction.Request, sent, refusal *sipmsg.Message, o Offer, e Edge) *sipmsg.Message {
	switch number, _ := sent.CSeq(); {
	case a.ExplainRefusal(sent, refusal):
		return nil
	case !RefusesMedia(refusal.Status()), number == 0, len(o.body) == 0, e.webRTC():
		return nil
	case o.trunk && o.relayed && !e.Emergency: // the IBCF tries again, and may find a common codec
		return nil
	}
	m := r.Unsent(sent)
	contentType, _ := m.Value(sipmsg.ContentType)
	m.SetBody(contentType, o.body)
	sdp.SetSource(m, o.source)
	if !a.admitRetry(r.Layer(), m, refusal, o, e) || a.Pass(r.Layer(), m, core, e) != 0 {
		return nil
	}
	return m
}

// admitRetry begins a session if only the caller has one, or if either party may be a handset.
func (a *ALG) admitRetry(l *transaction.Layer, m, refusal *sipmsg.Message, o Offer, e Edge) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	g, _ := a.find(m, core, e)
	if policy, _ := a.cfg.State().Setting(state.MediaRelaySetting); g == nil && (o.relayed || a.HasAMR()) && policy != state.RelayNever {
		a.begin(l, m.Clone(), core, e)
		g, _ = a.find(m, core, e)
	}
	if g == nil || g.ended || !g.Transcodes && !g.mayHaveLackedCodec() {
		return false
	}
	if !g.Transcodes { // else a predecessor has taken this refusal
		if obstacle := a.beginTranscoding(g); obstacle != "" {
			refusal.Add(sipmsg.Warning, `399 bellwether "No common codec, and `+obstacle+`"`)
			return false
		}
	}
	g.Retried, _ = m.CSeq()
	return true
}

// Superseded reports whether a phone's response is to an INVITE that Retry has replaced.
func (a *ALG) Superseded(m *sipmsg.Message, e Edge) bool {
	number, method := m.CSeq()
	if method != "INVITE" || !RefusesMedia(m.Status()) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	g, _ := a.find(m, access, e)
	return g != nil && g.Retried != 0 && g.Retried == number
}

// raiseCSeq gives the phone's response to a second INVITE the caller's number.
func (g *leg) raiseCSeq(m *sipmsg.Message, from Direction) {
	if number, method := m.CSeq(); from == access && !m.IsRequest() && method == "INVITE" && number == g.Retried-1 {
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
			m.Set(sipmsg.CSeq, fmt.Sprint(number-1, " ", method))
		}
	case "PRACK":
		rack, _ := m.Value(sipmsg.RAck)
		if f := strings.Fields(rack); len(f) == 3 && f[1] == strconv.FormatUint(uint64(g.Retried), 10) {
			m.Set(sipmsg.RAck, fmt.Sprint(f[0], " ", g.Retried-1, " ", f[2]))
		}
	}
}
