package transaction

import (
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

// Many routers drop the fragments of a datagram. So an INVITE that is too large for one Ethernet
// frame goes to a target with Fit without what only the hops before need, and its responses get
// that back before the role sees them.

// The UDP payload of an Ethernet frame, in bytes.
const (
	frameIPv4 = 1472
	frameIPv6 = 1452
)

// hidden is what a target is not shown of an INVITE. Its CBOR keys are stored.
type hidden struct {
	Vias   cbor.ByteString `cbor:"1,keyasint"`           // below ours, each ended by a line feed
	Routes cbor.ByteString `cbor:"2,keyasint,omitempty"` // the whole Record-Route, likewise; empty: it is shown
	Shown  cbor.ByteString `cbor:"3,keyasint,omitempty"` // the user part of the first entry that stands for Routes

	sent []byte // the request as fit has shortened it
}

// answeredBranch is all that is recorded of a shortened INVITE while its 2xx may be repeated.
type answeredBranch struct {
	CallID []byte  `cbor:"1,keyasint"`
	Branch string  `cbor:"2,keyasint"`
	Hidden *hidden `cbor:"3,keyasint"`
}

// room is the size in bytes beyond which a request to p is fragmented, where we can help that.
func (p Peer) room() (size int, limited bool) {
	size = frameIPv4
	if p.Flow.Remote.Addr().Unmap().Is6() {
		size = frameIPv6
	}
	return size, p.Group == 0 && p.Flow.Transport == sipmsg.UDP && !p.Flow.Protected()
}

// fit shortens the INVITE of a new branch, if it has to and may.
func (b *branch) fit() {
	room, limited := b.to.room()
	if !b.invite || b.own || b.target.Fit == nil || !limited || len(b.raw) <= room {
		return
	}
	m := b.target.Message.Clone()
	b.hidden = hide(m, b.target.Fit)
	b.raw = squeeze(m, room)
	b.hidden.sent = b.raw
}

// bytes is the request as it is sent.
func (b *branch) bytes() []byte {
	if b.hidden != nil && b.hidden.sent != nil {
		return b.hidden.sent
	}
	return b.target.Message.Bytes()
}

func (b *branch) forgetSent() {
	if b.hidden != nil {
		b.hidden.sent = nil
	}
}

// hide leaves a request its first Via, and what shorten makes of its Record-Route.
func hide(m *sipmsg.Message, shorten func([]string) []string) *hidden {
	vias := slices.AppendSeq(make([]string, 0, 16), m.Values(sipmsg.ViaHeader))
	h := &hidden{Vias: joinLines(vias[1:])}
	m.Set(sipmsg.ViaHeader, vias[0])
	routes := slices.AppendSeq(make([]string, 0, 16), m.Elements(sipmsg.RecordRoute))
	if shown := shorten(routes); len(shown) < len(routes) {
		h.Routes, h.Shown = joinLines(routes), cbor.ByteString(strings.Clone(userIn(shown[0])))
		m.Set(sipmsg.RecordRoute, strings.Join(shown, ","))
	}
	return h
}

// squeeze returns the bytes of a request. Only if that makes them fit the room, they lack what
// tells a phone nothing, and no more of it than they have to.
func squeeze(m *sipmsg.Message, room int) []byte {
	whole := m.Freeze()
	if len(whole) <= room {
		return whole
	}
	for _, step := range [...]func(*sipmsg.Message){dropIdleHeaders, (*sipmsg.Message).Compact, dropStaticMaps, dropRepeatedCaller} {
		step(m)
		if raw := m.Freeze(); len(raw) <= room {
			return raw
		}
	}
	if cut := withShorterNames(m, room); cut != nil {
		return cut.Freeze()
	}
	return whole
}

func dropIdleHeaders(m *sipmsg.Message) {
	for _, h := range [...]sipmsg.Header{sipmsg.UserAgent, sipmsg.AcceptContact, sipmsg.RejectContact} {
		m.Remove(h)
	}
	if called, ok := m.Value(sipmsg.PCalledPartyID); ok && userIn(called) == userIn(m.RequestURI()) {
		m.Remove(sipmsg.PCalledPartyID)
	}
}

func dropStaticMaps(m *sipmsg.Message) {
	sdp.DropStaticMaps(m)
	m.Compact() // Content-Length is new
}

// dropRepeatedCaller removes a P-Asserted-Identity that says no more than From.
func dropRepeatedCaller(m *sipmsg.Message) {
	from, _ := m.From()
	asserted := slices.Collect(m.Elements(sipmsg.PAssertedIdentity))
	if len(asserted) != 1 {
		return
	}
	if a, _ := sipmsg.ParseNameAddr(asserted[0]); a.Display == from.Display && userIn(a.URI) == userIn(from.URI) {
		m.Remove(sipmsg.PAssertedIdentity)
	}
}

// restore puts back what was hidden, into the request or a response to it. Entries of
// Record-Route that proxies behind us have added stay.
func (h *hidden) restore(m *sipmsg.Message, ours sipmsg.Via) {
	if !firstHop(m) {
		m.Set(sipmsg.ViaHeader, ours.String())
	}
	for via := range strings.Lines(string(h.Vias)) {
		m.Add(sipmsg.ViaHeader, strings.TrimSuffix(via, "\n"))
	}
	if len(h.Routes) == 0 {
		return
	}
	routes := slices.AppendSeq(make([]string, 0, 4), m.Elements(sipmsg.RecordRoute))
	i := slices.IndexFunc(routes, func(entry string) bool { return strings.EqualFold(userIn(entry), string(h.Shown)) })
	if i < 0 {
		return
	}
	m.Remove(sipmsg.RecordRoute)
	for _, entry := range routes[:i] {
		m.Add(sipmsg.RecordRoute, entry)
	}
	for entry := range strings.Lines(string(h.Routes)) {
		m.Add(sipmsg.RecordRoute, strings.TrimSuffix(entry, "\n"))
	}
}

// joinLines ends each value with a line feed. Responses share the result.
func joinLines(values []string) cbor.ByteString {
	return cbor.ByteString(strings.Join(append(values, ""), "\n"))
}

// userIn returns the user part of a SIP URI, which may be in brackets.
func userIn(entry string) string {
	_, rest, _ := strings.Cut(entry, ":")
	user, _, _ := strings.Cut(rest, "@")
	return user
}

// hiddenFrom returns what the target of a client transaction, which may be nil, or of a
// predecessor's was not shown; nil: nothing.
func (l *Layer) hiddenFrom(c *client, k key) *hidden {
	if c != nil && c.hidden != nil {
		return c.hidden
	}
	return l.answeredBefore[k]
}

// keepAnswered puts what a successor needs for repeats of the 2xx in the place of the INVITE's record.
func (s *server) keepAnswered() {
	l := s.layer
	l.keeper.Keep(s.kept, (&record{V: recordVersion, Accepted: s.answeredBy}).encode(), l.env.Now().Add(64*l.cfg.T1), nil)
}

// recoverAnswered lets the repeats of a 2xx whose INVITE a predecessor has shortened pass as strays.
func (l *Layer) recoverAnswered(a *answeredBranch) {
	if l.answeredBefore == nil {
		l.answeredBefore = make(map[key]*hidden)
		l.env.After(64*l.cfg.T1, func() { l.answeredBefore = nil })
	}
	l.answeredBefore[clientKey(a.Branch, "INVITE")] = a.Hidden
}
