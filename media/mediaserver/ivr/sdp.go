package ivr

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"

	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

var (
	errNoG711 = errors.New("no audio with PCMU or PCMA over plain RTP")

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
}

func (m media) isEvent(pt uint8) bool { return slices.Contains(m.events, pt) }

// negotiation is the server's side of RFC 3264.
type negotiation struct {
	port  uint16
	local offer.Session
	sent  []byte // local, as last sent
	audio int    // index of the m-line in use
	event offer.Codec
}

// usable returns the first m-line of a description that the server can use.
func usable(sdp []byte) (*offer.Session, int, media, error) {
	remote, err := offer.Parse(sdp)
	if err != nil {
		return nil, 0, media{}, err
	}
	for i, m := range remote.Media {
		codecs := offer.Common(m.Codecs, ownCodecs)
		if m.Kind == offer.Audio && m.Port != 0 && m.Addr.IsValid() && len(codecs) > 0 && (m.Proto == "RTP/AVP" || m.Proto == "RTP/AVPF") {
			result := media{remote: netip.AddrPortFrom(m.Addr, m.Port), version: remote.Version, audio: codecs[0], sends: m.Direction.Receives()}
			if event, ok := offer.Find(m.Codecs, ownEvent); ok {
				result.events = []uint8{event.PT}
			}
			return remote, i, result, nil
		}
	}
	return nil, 0, media{}, errNoG711
}

// answer answers an offer. An error changes nothing.
func (n *negotiation) answer(sdp []byte) ([]byte, media, error) {
	remote, i, result, err := usable(sdp)
	if err != nil {
		return nil, result, err
	}
	codecs := []offer.Codec{result.audio}
	if len(result.events) > 0 {
		n.event.PT = result.events[0]
		codecs = append(codecs, n.event)
	}
	n.audio, n.local.Media = i, nil
	for _, m := range remote.Media {
		n.local.Media = append(n.local.Media, m.Rejected())
	}
	m := &n.local.Media[i]
	m.Port, m.Codecs, m.Direction = n.port, codecs, remote.Media[i].Direction.Reverse()
	return n.marshal(), result, nil
}

// offer returns an offer of all that the server can do.
func (n *negotiation) offer() []byte {
	if n.local.Media == nil {
		n.local.Media = []offer.Media{{Kind: offer.Audio, Proto: "RTP/AVP", Port: n.port}}
	}
	m := &n.local.Media[n.audio]
	m.Codecs, m.Direction = append(slices.Clone(ownCodecs), n.event), offer.SendRecv
	return n.marshal()
}

// accept reads the answer to offer. Phones send events with either side's payload type.
func (n *negotiation) accept(sdp []byte) (media, error) {
	_, _, result, err := usable(sdp)
	result.events = append(result.events, n.event.PT)
	return result, err
}

// marshal raises the version if the description has changed (RFC 3264 §8).
func (n *negotiation) marshal() []byte {
	if !bytes.Equal(n.local.Marshal(), n.sent) {
		n.local.Version++
		n.sent = n.local.Marshal()
	}
	return n.sent
}
