package ivr

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"

	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
	"bellwether/media/codec"
	"bellwether/media/offer"
	"bellwether/media/stream"
)

var (
	errNoCodec = errors.New("no audio with PCMU, PCMA, G722, opus, AMR or AMR-WB over RTP, or SRTP with SDES")
	errKeys    = errors.New("the encryption is not the one offered")
)

// media is the result of an offer and its answer.
type media struct {
	remote  netip.AddrPort
	version uint64 // of the o= line
	audio   offer.Codec
	offered offer.Codec // audio in the server's offer, where its payload type may differ
	events  []uint8     // payload types
	sends   bool        // false: on hold, or not negotiated yet

	ours, theirs offer.Crypto
}

func (m media) isEvent(pt uint8) bool { return pt != m.audio.PT && slices.Contains(m.events, pt) }

// descriptions are the last ones of both sides. They are stored.
type descriptions struct {
	Local  []byte `cbor:"1,keyasint"`
	Remote []byte `cbor:"2,keyasint,omitempty"`
	Source string `cbor:"3,keyasint,omitempty"` // the sdp.Source of Remote
}

// negotiation is the server's side of RFC 3264, and a ua.Media.
type negotiation struct {
	descriptions
	port      uint16 // 0: there is no socket
	local     offer.Session
	audio     int // index of the m-line in use
	wideband  bool
	share     codec.Share
	agreed    media
	configure func(m media, signalling netip.Addr)

	preconditions bool // an offer has required or supported them
	unmet         bool // by the last offer
}

func newNegotiation(local netip.AddrPort, configure func(media, netip.Addr)) negotiation {
	return negotiation{port: local.Port(), configure: configure, local: offer.Session{ID: uint64(rand.Uint32()), Addr: local.Addr()}}
}

// restore continues a predecessor's negotiation, with its keys, at this server's address.
func (n *negotiation) restore(d descriptions) {
	former, i, _, err := usable(d.Local)
	if n.descriptions = d; err != nil {
		return
	}
	n.local.ID, n.local.Version = former.ID, former.Version
	n.describe(former, i, former.Media[i].Codecs...).Crypto = former.Media[i].Crypto
	_ = n.accept(d.Remote, sdp.Address(d.Source)) // the answer may have been due
}

// usable returns the first m-line of a description that the server can use.
func usable(text []byte) (*offer.Session, int, media, error) {
	remote, err := offer.Parse(text)
	if err != nil {
		return nil, 0, media{}, err
	}
	for i, m := range remote.Media {
		codecs := offer.Common(m.Codecs, acceptedCodecs)
		if m.Kind == offer.Audio && m.Port != 0 && m.Addr.IsValid() && len(codecs) > 0 && m.IsRTP() {
			result := media{remote: netip.AddrPortFrom(m.Addr, m.Port), version: remote.Version, audio: codecs[0], sends: m.Direction.Receives(), theirs: m.Crypto}
			result.events = eventTypes(m.Codecs)
			return remote, i, result, nil
		}
	}
	return nil, 0, media{}, errNoCodec
}

// describe makes local accept the m-line i of a description and no other, and returns that line.
func (n *negotiation) describe(d *offer.Session, i int, codecs ...offer.Codec) *offer.Media {
	n.audio, n.local.Media = i, nil
	for _, m := range d.Media {
		n.local.Media = append(n.local.Media, m.Rejected())
	}
	m := &n.local.Media[i]
	m.Port, m.Codecs = n.port, codecs
	return m
}

// Answer implements ua.Media.
func (n *negotiation) Answer(d ua.Description) ([]byte, error) {
	remote, i, result, err := usable(d.SDP)
	if err != nil {
		return nil, err
	}
	if n.port == 0 {
		return nil, stream.ErrNoPorts
	}
	if result.audio, err = n.choose(remote.Media[i].Codecs); err != nil {
		return nil, err
	}
	m := n.describe(remote, i, asOwn(result.audio))
	if f, ok := result.audio.AMRFormat(); ok {
		m.Bandwidth = uint32(f.Bandwidth())
	}
	if event, ok := eventFor(remote.Media[i].Codecs, result.audio); ok {
		m.Codecs = append(m.Codecs, event)
	}
	m.Direction, m.Crypto = remote.Media[i].Direction.Reverse(), result.theirs.Answer(n.agreed.ours)
	if n.preconditions = n.preconditions || d.Message != nil && ua.Supports(d.Message, precondition); n.preconditions {
		m.QoS, n.unmet = answerQoS(d.SDP, i)
	}
	n.agree(result, d.SDP, sdp.Source(d.Message))
	return n.marshal(), nil
}

// Offer implements ua.Media. The codec in use comes first.
func (n *negotiation) Offer() ([]byte, error) {
	if n.port == 0 {
		return nil, stream.ErrNoPorts
	}
	if n.local.Media == nil {
		n.local.Media = []offer.Media{{Kind: offer.Audio, Proto: "RTP/AVP", Port: n.port}}
	}
	m := &n.local.Media[n.audio]
	m.Codecs, m.Direction, m.Bandwidth = n.codecsToOffer(m.Codecs), offer.SendRecv, 0
	return n.marshal(), nil
}

// SetAnswer implements ua.Media.
func (n *negotiation) SetAnswer(d ua.Description) error {
	return n.accept(d.SDP, sdp.Source(d.Message))
}

func (n *negotiation) accept(answer []byte, source netip.Addr) error {
	remote, i, result, err := usable(answer)
	if err != nil {
		return err
	}
	if n.local.Media == nil || !n.local.Media[n.audio].Accepts(remote.Media[i]) {
		return errKeys
	}
	if !source.IsValid() && result.remote == n.agreed.remote { // an older P-CSCF states none
		source = sdp.Address(n.Source)
	}
	offered, answered := n.local.Media[n.audio].Codecs, offer.Common(remote.Media[i].Codecs, acceptedCodecs)
	common := append(offer.Common(answered, offered), offer.Common(answered, g711Codecs)...)
	if len(common) == 0 {
		return errNoCodec
	}
	result.audio = common[0]
	result.offered, _ = offer.Find(offered, result.audio)
	n.share.Force(result.audio.Name)
	result.events = append(result.events, eventTypes(offered)...) // phones send events with either side's payload type
	n.agree(result, answer, source)
	return nil
}

func (n *negotiation) agree(m media, remote []byte, source netip.Addr) {
	m.ours = n.local.Media[n.audio].Crypto
	if n.agreed, n.Remote, n.Source = m, bytes.Clone(remote), ""; source.IsValid() {
		n.Source = source.String()
	}
	n.configure(m, source)
}

// marshal raises the version if the description has changed (RFC 3264 §8).
func (n *negotiation) marshal() []byte {
	if !bytes.Equal(n.local.Marshal(), n.Local) {
		n.local.Version++
		n.Local = n.local.Marshal()
	}
	return n.Local
}
