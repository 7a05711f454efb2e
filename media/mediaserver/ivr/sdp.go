package ivr

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"

	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
	"bellwether/media/stream"
)

var (
	errNoG711 = errors.New("no audio with PCMU or PCMA over RTP, or SRTP with SDES")
	errKeys   = errors.New("the encryption is not the one offered")

	ownEvent  = offer.Codec{PT: 101, Name: offer.TelephoneEvent, Rate: g711.Rate, Fmtp: "0-15"}
	ownCodecs = []offer.Codec{{PT: 0, Name: offer.PCMU, Rate: g711.Rate}, {PT: 8, Name: offer.PCMA, Rate: g711.Rate}}
)

func lawOf(c offer.Codec) g711.Law {
	if c.Name == offer.PCMA {
		return g711.PCMA
	}
	return g711.PCMU
}

// media is the result of an offer and its answer.
type media struct {
	remote  netip.AddrPort
	version uint64 // of the o= line
	audio   offer.Codec
	events  []uint8 // payload types
	sends   bool    // false: on hold, or not negotiated yet

	ours, theirs offer.Crypto
}

func (m media) isEvent(pt uint8) bool { return slices.Contains(m.events, pt) }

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
	event     offer.Codec
	agreed    media
	configure func(m media, signalling netip.Addr)
}

func newNegotiation(local netip.AddrPort, configure func(media, netip.Addr)) negotiation {
	return negotiation{port: local.Port(), event: ownEvent, configure: configure, local: offer.Session{ID: uint64(rand.Uint32()), Addr: local.Addr()}}
}

// restore continues a predecessor's negotiation, with its keys, at this server's address.
func (n *negotiation) restore(d descriptions) {
	former, i, m, err := usable(d.Local)
	if n.descriptions = d; err != nil {
		return
	}
	n.local.ID, n.local.Version = former.ID, former.Version
	n.describe(former, i, m).Crypto = former.Media[i].Crypto
	_ = n.accept(d.Remote, sdp.Address(d.Source)) // the answer may have been due
}

// usable returns the first m-line of a description that the server can use.
func usable(text []byte) (*offer.Session, int, media, error) {
	remote, err := offer.Parse(text)
	if err != nil {
		return nil, 0, media{}, err
	}
	for i, m := range remote.Media {
		codecs := offer.Common(m.Codecs, ownCodecs)
		if m.Kind == offer.Audio && m.Port != 0 && m.Addr.IsValid() && len(codecs) > 0 && m.IsRTP() {
			result := media{remote: netip.AddrPortFrom(m.Addr, m.Port), version: remote.Version, audio: codecs[0], sends: m.Direction.Receives(), theirs: m.Crypto}
			if event, ok := offer.Find(m.Codecs, ownEvent); ok {
				result.events = []uint8{event.PT}
			}
			return remote, i, result, nil
		}
	}
	return nil, 0, media{}, errNoG711
}

// describe makes local accept the m-line i of a description and no other, and returns that line.
func (n *negotiation) describe(d *offer.Session, i int, use media) *offer.Media {
	n.audio, n.local.Media = i, nil
	for _, m := range d.Media {
		n.local.Media = append(n.local.Media, m.Rejected())
	}
	m := &n.local.Media[i]
	if m.Port, m.Codecs = n.port, []offer.Codec{use.audio}; len(use.events) > 0 {
		n.event.PT = use.events[0]
		m.Codecs = append(m.Codecs, n.event)
	}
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
	m := n.describe(remote, i, result)
	m.Direction, m.Crypto = remote.Media[i].Direction.Reverse(), result.theirs.Answer(n.agreed.ours)
	n.agree(result, d.SDP, sdp.Source(d.Message))
	return n.marshal(), nil
}

// Offer implements ua.Media, with all that the server can do. The codec in use comes first.
func (n *negotiation) Offer() ([]byte, error) {
	if n.port == 0 {
		return nil, stream.ErrNoPorts
	}
	if n.local.Media == nil {
		n.local.Media = []offer.Media{{Kind: offer.Audio, Proto: "RTP/AVP", Port: n.port}}
	}
	m, codecs := &n.local.Media[n.audio], slices.Clone(ownCodecs)
	if n.agreed.audio.Name == offer.PCMA {
		slices.Reverse(codecs)
	}
	m.Codecs, m.Direction = append(codecs, n.event), offer.SendRecv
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
	result.events = append(result.events, n.event.PT) // phones send events with either side's payload type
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
