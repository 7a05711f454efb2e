package bridge

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/fxamacker/cbor/v2"

	"bellwether/media/offer"
)

const (
	stateVersion = 1
	maxState     = 64 << 10 // bytes
)

// stored is the form of State. A new field gets a new key; a change that an
// older node would misread raises stateVersion.
type stored struct {
	Version  int                     `cbor:"1,keyasint"`
	Local    []byte                  `cbor:"2,keyasint"` // SDP
	Media    [len(kinds)]storedMedia `cbor:"3,keyasint"`
	Attached bool                    `cbor:"4,keyasint,omitempty"`
	Held     bool                    `cbor:"5,keyasint,omitempty"`
	Talking  bool                    `cbor:"6,keyasint,omitempty"`
	Frames   bool                    `cbor:"7,keyasint,omitempty"`
	Admitted bool                    `cbor:"8,keyasint,omitempty"`
}

type storedMedia struct {
	PageCodecs    []storedCodec   `cbor:"1,keyasint,omitempty"`
	PageDirection offer.Direction `cbor:"2,keyasint,omitempty"`
	Described     offer.Direction `cbor:"3,keyasint,omitempty"`
	Bound         []storedCodec   `cbor:"4,keyasint,omitempty"`
	Codecs        []storedCodec   `cbor:"5,keyasint,omitempty"`
	Events        []storedCodec   `cbor:"6,keyasint,omitempty"`
	Direction     offer.Direction `cbor:"7,keyasint,omitempty"`
	RTP           netip.AddrPort  `cbor:"8,keyasint"`
	RTCP          netip.AddrPort  `cbor:"9,keyasint"`
	PLI           bool            `cbor:"10,keyasint,omitempty"`
	FIR           bool            `cbor:"11,keyasint,omitempty"`
	Bandwidth     uint32          `cbor:"12,keyasint,omitempty"`
	Signalling    netip.Addr      `cbor:"13,keyasint,omitzero"`
	LocalKey      string          `cbor:"14,keyasint,omitempty"` // as in a=crypto
	RemoteKey     string          `cbor:"15,keyasint,omitempty"`
	NACK          bool            `cbor:"16,keyasint,omitempty"`
}

type storedCodec struct {
	_    struct{} `cbor:",toarray"`
	PT   uint8
	Name string
	Rate uint32
	Fmtp string
}

func storeCodecs(list []offer.Codec) (s []storedCodec) {
	for _, c := range list {
		s = append(s, storedCodec{PT: c.PT, Name: c.Name, Rate: c.Rate, Fmtp: c.Fmtp})
	}
	return s
}

// State returns the negotiation with the SIP peer, for Restore. It holds the keys
// of SDES but no counters, so it changes only when a method changes the session.
func (b *Bridge) State() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := stored{
		Version: stateVersion, Local: b.sip.local.Marshal(), Attached: b.sip.attached, Held: b.sip.held, Talking: b.talking,
		Frames: b.sip.frames, Admitted: b.sip.admitted,
	}
	for k, m := range b.sip.media {
		s.Media[k] = storedMedia{
			PageCodecs: storeCodecs(m.page.codecs), PageDirection: m.page.direction, Described: m.described,
			Bound: storeCodecs(m.bound), Codecs: storeCodecs(m.peer.codecs), Events: storeCodecs(m.peer.events),
			Direction: m.peer.direction, RTP: m.peer.rtp, RTCP: m.peer.rtcp,
			NACK: m.peer.nack, PLI: m.peer.pli, FIR: m.peer.fir, Bandwidth: m.peer.bandwidth, Signalling: m.peer.signalling,
			LocalKey: m.key.String(), RemoteKey: m.peer.key.String(),
		}
	}
	data, _ := cbor.Marshal(s) // every value of these types can be encoded
	return data
}

// Restore returns a bridge that continues the session of State on new ports
// (ErrNoPorts). It has no page until SetPage. Its next Offer has a higher
// version and tells the SIP peer the new address.
func Restore(c Config, state []byte) (*Bridge, error) {
	n, talking, err := decodeState(state)
	if err != nil {
		return nil, fmt.Errorf("restore media: %w", err)
	}
	b := New(c)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sip, b.talking = n, talking
	if err := b.open(n.local); err != nil {
		return nil, fmt.Errorf("restore media: %w", err)
	}
	b.route()
	return b, nil
}

func decodeState(state []byte) (n negotiation, talking bool, err error) {
	if len(state) > maxState {
		return n, false, fmt.Errorf("state is larger than %d bytes", maxState)
	}
	var s stored
	if err := cbor.Unmarshal(state, &s); err != nil {
		return n, false, err
	}
	if s.Version != stateVersion {
		return n, false, fmt.Errorf("state has version %d, want %d", s.Version, stateVersion)
	}
	local, err := offer.Parse(s.Local)
	if err != nil {
		return n, false, err
	}
	load := func(list []storedCodec) (codecs []offer.Codec) {
		for _, sc := range list {
			c := offer.Codec{PT: sc.PT, Name: sc.Name, Rate: sc.Rate, Fmtp: sc.Fmtp}
			if !c.Valid() {
				err = errors.New("state has an invalid codec")
			}
			codecs = append(codecs, c)
		}
		return codecs
	}
	n = negotiation{local: *local, attached: s.Attached, held: s.Held, restored: true, frames: s.Frames, admitted: s.Admitted}
	for k, m := range s.Media {
		n.media[k] = media{
			page: capability{load(m.PageCodecs), m.PageDirection}, described: m.Described, bound: load(m.Bound),
			key: offer.ParseCrypto(m.LocalKey),
			peer: peer{
				codecs: load(m.Codecs), events: load(m.Events), direction: m.Direction, rtp: m.RTP, rtcp: m.RTCP,
				nack: m.NACK, pli: m.PLI, fir: m.FIR, bandwidth: m.Bandwidth, signalling: m.Signalling, key: offer.ParseCrypto(m.RemoteKey),
			},
		}
	}
	return n, s.Talking, err
}
