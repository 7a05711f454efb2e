package bridge

import (
	"errors"
	"net/netip"
	"slices"

	"bellwether/media/offer"
)

// negotiation is the state of offer and answer with the SIP peer. Its methods
// are pure: they return the next state and never write to a slice of this one.
type negotiation struct {
	local    offer.Session // the last description sent
	media    [len(kinds)]media
	attached bool // there is an agreement with a peer
	held     bool // the peer refuses the audio that the page would send
	restored bool // no description was sent since Restore

	eitherProfile bool // see Bridge.OtherProfile

	frames   bool // page.frames, also between Restore and SetPage
	widened  bool // the last offer has codecs to which frames would be transcoded
	admitted bool // the agreement was made with such codecs to choose from
}

// media is the negotiation of one kind of media.
type media struct {
	page      capability
	described offer.Direction // page.direction when local was made
	bound     []offer.Codec   // the payload types of our descriptions, which last (RFC 3264 §8.3.2)
	key       offer.Crypto    // ours, once SRTP was offered or answered
	peer      peer
}

// capability is what the page can do with one kind of media.
type capability struct {
	codecs    []offer.Codec // none: the kind is not offered
	direction offer.Direction
}

// peer is what was agreed with the SIP peer for one kind of media.
type peer struct {
	codecs     []offer.Codec // with the peer's payload types; none: rejected
	events     []offer.Codec // telephone-event
	direction  offer.Direction
	rtp, rtcp  netip.AddrPort // the same if multiplexed
	signalling netip.Addr
	version    uint64 // of the o= line; not stored
	nack       bool
	pli, fir   bool
	bandwidth  uint32
	key        offer.Crypto // none: plain RTP
}

// anyPort marks an m-line as accepted until Bridge.describe knows its port.
const anyPort = 9

func activeLine(lines []offer.Media, k int) int {
	return slices.IndexFunc(lines, func(m offer.Media) bool { return m.Kind == kinds[k] && m.Port != 0 })
}

func telephoneEvent(rate uint32) offer.Codec {
	return offer.Codec{PT: 101, Name: offer.TelephoneEvent, Rate: rate, Fmtp: "0-15"}
}

func telephoneEvents(list []offer.Codec) []offer.Codec {
	return offer.Common(list, []offer.Codec{telephoneEvent(8000), telephoneEvent(48000)})
}

// eventFor returns the telephone-event at the clock rate of c, or else the first.
func eventFor(events []offer.Codec, c offer.Codec) (offer.Codec, bool) {
	if e, ok := offer.Find(events, telephoneEvent(c.Rate)); ok || len(events) == 0 {
		return e, ok
	}
	return events[0], true
}

func hasPT(pt uint8) func(offer.Codec) bool { return func(c offer.Codec) bool { return c.PT == pt } }

// bind returns c with the payload type that it has in this session, which is
// the customary or the first free one if c is new.
func (m *media) bind(c offer.Codec) (offer.Codec, bool) {
	if known, ok := offer.Find(m.bound, c); ok {
		c.PT = known.PT
		return c, true
	}
	if customary, ok := offer.Lookup(c.Name); ok {
		c.PT = customary.PT
	}
	for next := uint8(96); slices.ContainsFunc(m.bound, hasPT(c.PT)); next++ {
		if next == 128 {
			return c, false
		}
		c.PT = next
	}
	m.bound = append(slices.Clip(m.bound), c)
	return c, true
}

// rebind adopts the payload type that the peer's offer gives to c.
func (m *media) rebind(c offer.Codec) {
	m.bound = slices.Insert(slices.DeleteFunc(slices.Clone(m.bound), hasPT(c.PT)), 0, c)
}

// offered returns the codecs for an offer: the agreed ones, the others, and
// telephone-event for each clock rate.
func (m *media) offered(k int) []offer.Codec {
	var list []offer.Codec
	add := func(c offer.Codec) {
		if !slices.ContainsFunc(list, c.Matches) {
			if c, ok := m.bind(c); ok {
				list = append(list, c)
			}
		}
	}
	for _, agreed := range m.peer.codecs {
		if c, ok := offer.Find(m.page.codecs, agreed); ok {
			add(c)
		}
	}
	for _, c := range m.page.codecs {
		add(c)
	}
	for _, rate := range []uint32{8000, 48000} {
		if k == audio && slices.ContainsFunc(list, func(c offer.Codec) bool { return c.Rate == rate }) {
			add(telephoneEvent(rate))
		}
	}
	return list
}

// offer keeps every m-line of the last description in place (RFC 3264 §8).
//
// An offer states what the page can do, whatever the peer said last, so that a
// peer can end its hold with a re-INVITE without SDP (RFC 6337 §5.3). Only the
// offer after Restore, which the peer did not cause, repeats the hold.
func (n negotiation) offer() (negotiation, error) {
	if len(n.media[audio].page.codecs) == 0 {
		return n, errors.New("there is no page")
	}
	last := n.local.Media
	lines := make([]offer.Media, len(last))
	for i := range last {
		lines[i] = last[i].Rejected()
	}
	for k, kind := range kinds {
		m := &n.media[k]
		m.described = m.page.direction
		line := offer.Media{
			Kind: kind, Port: anyPort, Proto: "RTP/AVP", Codecs: m.offered(k), Direction: m.page.direction,
			NACK: k == video, PLI: k == video, FIR: k == video,
		}
		if len(line.Codecs) == 0 {
			continue
		}
		line.Format = format(line.Codecs[0])
		if n.restored && n.held && len(m.peer.codecs) > 0 {
			line.Direction &= m.peer.direction.Reverse()
		}
		i := activeLine(last, k)
		if i >= 0 {
			line.Proto, line.Crypto, line.RTCPMux, line.Mid = last[i].Proto, last[i].Crypto, last[i].RTCPMux, last[i].Mid
		} else {
			i = slices.IndexFunc(last, func(l offer.Media) bool { return l.Kind == kind })
			if slices.ContainsFunc(last, func(l offer.Media) bool { return l.Port != 0 && l.RequiresSRTP() }) {
				line = m.otherProfile(line)
			}
		}
		if i >= 0 {
			lines[i] = line
		} else if len(lines) < offer.MaxMedia {
			lines = append(lines, line)
		}
	}
	n.local.Media, n.eitherProfile, n.widened = lines, false, false
	return n, nil
}

// accept applies an answer. It finds m-lines by kind, since some phones leave
// out those that they reject.
func (n negotiation) accept(remote *offer.Session, signalling, own netip.Addr) (negotiation, error) {
	if len(n.local.Media) == 0 {
		return n, errors.New("there was no offer")
	}
	n.local.Media = slices.Clone(n.local.Media)
	for k := range kinds {
		m := &n.media[k]
		before := m.peer
		m.peer = peer{}
		i := activeLine(n.local.Media, k)
		if i < 0 {
			continue
		}
		line := n.local.Media[i]
		j, codecs, err := choose(remote, k, line.Codecs, own, "answer")
		if err == nil {
			line, err = n.answeredLine(k, line, remote.Media[j])
		}
		if err != nil {
			if k == audio && m.described != offer.Inactive {
				return n, err
			}
			continue
		}
		n.local.Media[i], m.peer = line, newPeer(remote.Media[j], line, codecs, signalling, remote.Version, before)
	}
	n.admitted = n.widened
	n.settle()
	return n, nil
}

// answer applies an offer. The codec in use stays if the offer still has it.
func (n negotiation) answer(remote *offer.Session, signalling, own netip.Addr) (negotiation, error) {
	lines := make([]offer.Media, len(remote.Media))
	for i, m := range remote.Media {
		lines[i] = m.Rejected()
	}
	for k, kind := range kinds {
		m := &n.media[k]
		before := m.peer
		m.peer, m.described = peer{}, m.page.direction
		i, codecs, err := choose(remote, k, m.page.codecs, own, "offer")
		if err != nil {
			if k == audio && (m.page.direction != offer.Inactive || len(m.page.codecs) == 0) {
				return n, err
			}
			continue
		}
		theirs, chosen := remote.Media[i], codecs[0]
		if len(before.codecs) > 0 {
			if c, ok := offer.Find(codecs, before.codecs[0]); ok {
				chosen = c
			}
		}
		ours, _ := offer.Find(m.page.codecs, chosen)
		ours = ours.Limit(chosen)
		ours.PT = chosen.PT
		line := offer.Media{
			Kind: kind, Port: anyPort, Proto: theirs.Proto, Format: format(ours), Codecs: []offer.Codec{ours},
			Direction: m.page.direction & theirs.Direction.Reverse(), RTCPMux: theirs.RTCPMux, Mid: theirs.Mid,
			NACK: k == video && theirs.NACK, PLI: k == video && theirs.PLI, FIR: k == video && theirs.FIR,
		}
		if line.Crypto = theirs.Crypto.Answer(m.key); line.Crypto.Valid() {
			m.key = line.Crypto
		}
		if e, ok := eventFor(telephoneEvents(theirs.Codecs), chosen); ok && k == audio {
			e.Fmtp = telephoneEvent(e.Rate).Fmtp
			line.Codecs = append(line.Codecs, e)
		}
		for _, c := range line.Codecs {
			m.rebind(c)
		}
		lines[i], m.peer = line, newPeer(theirs, line, []offer.Codec{chosen}, signalling, remote.Version, before)
	}
	n.local.Media, n.admitted = lines, false
	n.settle()
	return n, nil
}

func (n *negotiation) settle() {
	m := n.media[audio]
	n.attached = true
	n.held = m.described.Sends() && !m.peer.direction.Receives()
}

// choose returns the first m-line of a kind that can be served, and those of
// its codecs that match ours. what is "offer" or "answer", for the error.
func choose(remote *offer.Session, k int, ours []offer.Codec, own netip.Addr, what string) (int, []offer.Codec, error) {
	cause := "the " + what + " has no " + kinds[k]
	for i, m := range remote.Media {
		if m.Kind != kinds[k] || m.Port == 0 {
			continue
		}
		codecs := slices.DeleteFunc(offer.Common(m.Codecs, ours), func(c offer.Codec) bool { return c.Kind() != m.Kind })
		switch {
		case !m.IsRTP():
			cause = "the " + what + " uses neither plain RTP nor SRTP with a supported key"
		case !m.Addr.IsValid():
			cause = "the " + what + " has no IP address"
		case m.Addr.Is4() != own.Is4() && !m.Addr.IsUnspecified():
			cause = "the " + what + " uses another version of IP"
		case len(codecs) == 0:
			cause = "no codec in common"
		default:
			return i, codecs, nil
		}
	}
	return 0, nil, notAcceptable(cause)
}

func newPeer(theirs, ours offer.Media, codecs []offer.Codec, signalling netip.Addr, version uint64, before peer) peer {
	p := peer{
		codecs: codecs, events: offer.Common(telephoneEvents(theirs.Codecs), ours.Codecs),
		direction: theirs.Direction & ours.Direction.Reverse(),
		rtp:       netip.AddrPortFrom(theirs.Addr, theirs.Port), rtcp: theirs.RTCP(),
		nack: theirs.NACK, pli: theirs.PLI, fir: theirs.FIR, bandwidth: theirs.Bandwidth, signalling: signalling, version: version,
	}
	if ours.Crypto.Valid() {
		p.key = theirs.Crypto
	}
	switch {
	case theirs.Addr.IsUnspecified():
		// A hold in the way of RFC 2543: music may still come from the old address.
		p.rtp, p.rtcp, p.signalling = before.rtp, netip.AddrPort{}, before.signalling
		p.direction &^= offer.RecvOnly
	case theirs.RTCPMux && ours.RTCPMux:
		p.rtcp = p.rtp
	}
	return p
}

// stale reports whether the agreement does not fit the page.
func (n negotiation) stale() bool {
	if n.transcodes() {
		n.media[audio].page.codecs = n.media[audio].peer.codecs
	}
	return n.attached && slices.ContainsFunc(n.media[:], func(m media) bool {
		return m.described != m.page.direction || len(offer.Common(m.peer.codecs, m.page.codecs)) < len(m.peer.codecs)
	})
}
