package bridge

import (
	"strings"

	"bellwether/media/offer"
)

// OtherProfile returns an offer of the bridge with SRTP in place of plain RTP, or the reverse,
// for a peer that has refused it. Until the next Offer, SetAnswer takes the answer to either.
func (b *Bridge) OtherProfile(refused []byte) []byte {
	other, err := offer.Parse(refused)
	if err != nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sip.eitherProfile = true
	for k := range kinds {
		if i := activeLine(other.Media, k); i >= 0 {
			other.Media[i] = b.sip.media[k].otherProfile(other.Media[i])
		}
	}
	return other.Marshal()
}

func (m *media) otherProfile(line offer.Media) offer.Media {
	if line.RequiresSRTP() {
		line.Proto, line.Crypto = strings.Replace(line.Proto, "SAVP", "AVP", 1), offer.Crypto{}
		return line
	}
	if !m.key.Valid() {
		m.key = offer.NewCrypto()
	}
	line.Proto, line.Crypto = strings.Replace(line.Proto, "AVP", "SAVP", 1), m.key
	return line
}

// answeredLine returns our m-line of a kind in the profile that an answer has taken.
func (n *negotiation) answeredLine(k int, ours, theirs offer.Media) (offer.Media, error) {
	if n.eitherProfile && ours.RequiresSRTP() != theirs.RequiresSRTP() {
		ours = n.media[k].otherProfile(ours)
	}
	if !ours.Accepts(theirs) {
		return ours, notAcceptable("the answer's encryption is not that of the offer")
	}
	return ours, nil
}
