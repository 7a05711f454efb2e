package alg

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/relay/session"
)

// maxForks bounds the dialogs, and the initial INVITEs, of one session.
const maxForks = 20

// dialog is the offer/answer state (RFC 3264, RFC 6337) with one callee. The slices and
// offers that it points to are never changed, so forks share them.
type dialog struct {
	Tag       string
	Confirmed bool `json:",omitempty"`
	Closed    bool `json:",omitempty"`

	Offers    [2]*offer  // the last of each side
	Solicited [2]int64   // 1 + the CSeq of each side's last INVITE without SDP
	Agreed    [2][]media // by the last answer; of equal length and modes
	Offerer   Direction  // of Agreed

	Talked      bool    `json:",omitempty"` // the audio has been two-way
	MediaServer bool    `json:",omitempty"` // is the core side
	HadMusic    [2]bool `json:",omitzero"`
	TakesInfo   [2]bool `json:",omitzero"` // see takesInfo
}

type offer struct {
	Media      []media
	CSeq       uint32
	InResponse bool   `json:",omitempty"`
	Answered   bool   `json:",omitempty"`
	AnswerCSeq uint32 `json:",omitempty"`
}

// mode says what the relay does with a stream.
type mode uint8

const (
	disabled   mode = iota
	bypassed        // not over UDP, such as MSRP: its description is not changed
	forwarded       // its packets pass as they are, encrypted or not
	terminated      // each side has its own encryption, or none
)

func (m mode) relayed() bool { return m >= forwarded }

func (g *leg) dialog(tag string) *dialog {
	for _, d := range g.Dialogs {
		if d.Tag == tag {
			return d
		}
	}
	return nil
}

// confirmed returns a dialog that was answered and has not ended, the active one if possible.
func (g *leg) confirmed() (found *dialog) {
	for _, d := range g.Dialogs {
		if d.Confirmed && !d.Closed && (found == nil || d.Tag == g.Active) {
			found = d
		}
	}
	return found
}

// fork adds a dialog, if need be in the place of the oldest inactive one.
func (g *leg) fork(tag string) *dialog {
	if len(g.Dialogs) > maxForks {
		i := slices.IndexFunc(g.Dialogs, func(d *dialog) bool { return d.Tag != "" && d.Tag != g.Active })
		g.Dialogs = slices.Delete(g.Dialogs, i, i+1)
	}
	d := *g.Dialogs[0]
	d.Tag = strings.Clone(tag)
	g.Dialogs = append(g.Dialogs, &d)
	return &d
}

// negotiate takes a request, or a response below 300, and rewrites its SDP.
func (a *ALG) negotiate(g *leg, tag string, m *sipmsg.Message, from Direction) (refusal int) {
	if !g.ended {
		g.seen = time.Now()
	}
	cseq, method := m.CSeq()
	body, hasSDP := sdp.Find(m)
	if !hasSDP && (method != "INVITE" || m.Status()/100 == 1) {
		return 0
	}
	d := g.dialog(tag)
	if d == nil {
		d = g.fork(tag)
	}
	if g.noteParties(d, m, from); hasSDP {
		text, status := a.exchange(g, d, body.Text(), m, from)
		if status != 0 && m.IsRequest() && method != "ACK" {
			return status
		}
		if text != nil {
			body.Replace(m, text)
		} else if g.RequireSDES {
			m.SetBody("", nil) // a phone that can read it would send past the relay
		}
	} else if m.IsRequest() {
		d.Solicited[from] = int64(cseq) + 1
		if tag == "" && from == access && !g.Transit {
			g.announce(m)
		}
	}
	if via, _ := m.TopVia(); m.IsRequest() && tag == "" && len(g.Branches) < maxForks && !slices.Contains(g.Branches, via.Branch()) {
		g.Branches = append(g.Branches, strings.Clone(via.Branch()))
	}
	if g.confirmed() == nil && !g.ended { // the latest early media counts, and then the first 2xx
		g.Active = d.Tag
	}
	d.Confirmed = d.Confirmed || method == "INVITE" && m.Status() >= 200
	return 0
}

// exchange takes an offer or an answer, and returns the SDP for the other side.
func (a *ALG) exchange(g *leg, d *dialog, text string, m *sipmsg.Message, from Direction) (rewritten []byte, refusal int) {
	parsed, err := sdp.Parse(text, session.MaxStreams)
	if err != nil {
		return nil, 488
	}
	cseq, method := m.CSeq()
	to, described := from.other(), a.describeFrom(g, d, parsed, m, from)
	if !g.AMR {
		withoutAMR(described)
	}
	switch o := d.Offers[to]; {
	case o.isAnsweredBy(m):
		offered, answered := g.agree(d, o.Media, described, from)
		parsed = g.adapt(d, parsed, answered, offered, from)
		if !o.Answered || d.Offerer == to { // else a later exchange has replaced this one
			g.commit(d, offered, answered, from)
			g.noteMusic(d)
			d.Offers[to] = &offer{Media: o.Media, CSeq: o.CSeq, InResponse: o.InResponse, Answered: true, AnswerCSeq: cseq}
		}
		return g.rewrite(parsed, to, offered), 0
	case method == "ACK", !m.IsRequest() && d.Solicited[to] != int64(cseq)+1: // an earlier answer again
		offered, answered := g.agree(d, d.Agreed[to], described, from)
		return g.rewrite(g.adapt(d, parsed, answered, offered, from), to, offered), 0
	}
	o := d.Offers[from]
	sameKind := o != nil && o.InResponse != m.IsRequest()
	if !sameKind || o.CSeq != cseq || d.Tag == "" { // no retransmission
		if refusal = a.plan(g, d, described, from); refusal != 0 && m.IsRequest() {
			return nil, refusal
		}
		a.planCodecs(g, d, described, from)
		outdated := sameKind && cseq < o.CSeq
		if o = (&offer{Media: described, CSeq: cseq, InResponse: !m.IsRequest()}); !outdated {
			d.Offers[from] = o
		}
	}
	forms := make([]media, len(o.Media))
	for i, m := range o.Media {
		forms[i] = media{Mode: m.Mode, Proto: m.Forward.Proto, Suite: m.Forward.Suite, CryptoTag: 1, Setup: "actpass"}
		if i < len(d.Agreed[to]) {
			forms[i].Mid, forms[i].CryptoTag = d.Agreed[to][i].Mid, max(d.Agreed[to][i].CryptoTag, 1)
		}
	}
	return g.rewrite(g.adapt(d, parsed, o.Media, nil, from), to, forms), 0
}

// adapt adds to SDP what the relay does in place of its sender. offered is nil for an offer.
func (g *leg) adapt(d *dialog, parsed sdp.Description, described, offered []media, from Direction) sdp.Description {
	parsed = g.withCodecs(d, d.withEvents(parsed, described, offered, from), described, offered, from)
	return g.withMusic(d, parsed, described, offered, from)
}

// isAnsweredBy reports whether the SDP in a message of the other side answers o, which may be nil.
func (o *offer) isAnsweredBy(m *sipmsg.Message) bool {
	cseq, method := m.CSeq()
	switch {
	case o == nil || o.InResponse != m.IsRequest():
		return false
	case !o.InResponse || method == "ACK":
		return o.CSeq == cseq
	}
	return method == "PRACK" && (!o.Answered || o.AnswerCSeq == cseq)
}

// plan chooses the mode, the ports and the outgoing profile of each offered stream.
func (a *ALG) plan(g *leg, d *dialog, offered []media, from Direction) (refusal int) {
	wanted, possible := false, false
	for i := range offered {
		m := &offered[i]
		wanted = wanted || m.Mode != disabled
		if m.Mode = g.modeOf(*m, from); m.Mode.relayed() && !a.allocate(g, i) {
			if m.Mode, refusal = disabled, 503; d.Tag != "" {
				refusal = 488 // the call goes on as it was
			}
		}
		possible = possible || m.Mode != disabled
		if m.Mode == terminated && !g.Terminates { // only to transcode, so both sides are encrypted alike
			m.Forward = profile{m.Proto, m.Suite}
		} else if m.Mode == terminated || m.Kind != session.Opaque && g.isWebRTC(access) {
			m.Forward = g.profileFor(d, from.other(), i)
		}
		if m.Mode != terminated || g.isWebRTC(from) {
			m.Suite, m.Key, m.Keys = "", nil, nil
		}
	}
	if refusal == 0 && wanted && !possible {
		return 488
	}
	return refusal
}

func (g *leg) modeOf(m media, from Direction) mode {
	isRTP := m.Mode == forwarded && m.Kind != session.Opaque
	switch {
	case g.isWebRTC(access), g.RequireSDES, isRTP && g.Trunk != "" && g.Profile.Suite != "":
		if isRTP && g.canTerminate(m, from) {
			return terminated
		}
		return disabled
	case isRTP && g.Terminates && g.canTerminate(m, from) && !m.ZRTP && m.Fingerprint == "", g.Transcodes && m.hasOnlySDES():
		return terminated
	}
	return m.Mode
}

// canTerminate reports whether the gateway has the keys for what a side has described.
func (g *leg) canTerminate(m media, side Direction) bool {
	if g.isWebRTC(side) {
		return m.Fingerprint != "" && m.Ufrag != ""
	}
	return m.Suite != "" || !isSecure(m.Proto) && (side == core || !g.RequireSDES)
}

// profileFor returns the profile that a side uses for a stream, or else for another
// stream, or else the side's default.
func (g *leg) profileFor(d *dialog, side Direction, index int) profile {
	p := [2]profile{access: g.Profile, core: {Proto: protoRTP}}[side]
	for i, m := range d.Agreed[side] {
		if m.Mode == terminated {
			if p = (profile{m.Proto, m.Suite}); i == index {
				break
			}
		}
	}
	return p
}

// agree matches an answer with its offer, and returns both as they take effect.
func (g *leg) agree(d *dialog, offer, answer []media, from Direction) (offered, answered []media) {
	offered, answered = slices.Clone(offer), make([]media, len(offer))
	copy(answered, answer)
	for i := range offered {
		o, a := &offered[i], &answered[i]
		if o.Mode != terminated || g.isWebRTC(from) || o.Forward.Proto != "" && a.Suite != o.Forward.Suite {
			a.Suite, a.Key, a.Keys = "", nil, nil
		}
		downgraded := o.Forward.Suite != "" && isSecure(o.Forward.Proto) && a.Suite == "" && !g.Emergency
		if a.Mode == disabled || o.Mode == terminated && (downgraded || !g.canTerminate(*a, from)) {
			o.Mode, o.Suite, a.Suite = disabled, "", ""
		}
		a.Mode, a.Kind = o.Mode, o.Kind
		if o.Setup == "actpass" { // the DTLS roles stay (RFC 8842 §5.5)
			o.Setup = "active"
			if before := d.Agreed[from.other()]; i < len(before) && before[i].Setup == "passive" {
				o.Setup = "passive"
			}
		}
	}
	return offered, answered
}

// commit puts an answered offer into effect.
func (g *leg) commit(d *dialog, offered, answered []media, from Direction) {
	before := d.Agreed
	d.Offerer = from.other()
	d.Agreed[d.Offerer], d.Agreed[from] = offered, answered
	seesAnswer := d.Offerer == access || g.Trunk == "" // the IBCF offers for the target of a transfer
	for side := range before {
		for i, was := range before[side] {
			var now media
			if i < len(offered) {
				now = d.Agreed[side][i]
			}
			if was.Suite != "" && was.Suite != now.Suite {
				g.Streams[i].Rekeys[side]++
			} else if was.Suite != "" && d.Confirmed && Direction(side) == d.Offerer && seesAnswer && hasMoved(was, now) {
				g.Streams[i].Rekeys[side]++ // a new endpoint lacks our rollover counter (RFC 4568 §7.1.4)
				g.Renewals[side]++
			}
			if was.Mode == terminated && from == core && g.isWebRTC(Direction(side)) && was.Ufrag != now.Ufrag {
				g.Streams[i].ICERestarts++
			}
		}
	}
}
