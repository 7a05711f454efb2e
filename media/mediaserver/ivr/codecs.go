package ivr

import (
	"cmp"
	"fmt"
	"slices"

	"bellwether/media/codec"
	"bellwether/media/codec/amr"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

var (
	// ownCodecs is in the order of cost.
	ownCodecs = []offer.Codec{
		{PT: 0, Name: offer.PCMU, Rate: g711.Rate},
		{PT: 8, Name: offer.PCMA, Rate: g711.Rate},
		{PT: 9, Name: offer.G722, Rate: g711.Rate},
		{PT: 111, Name: offer.Opus, Rate: 48000, Fmtp: "maxplaybackrate=16000"},
	}
	g711Codecs = ownCodecs[:2]
	// acceptedCodecs also has those that are offered only once a phone uses them.
	acceptedCodecs = slices.Concat(ownCodecs, offer.AMRCodecs)
)

func isG711(c offer.Codec) bool { return slices.ContainsFunc(g711Codecs, c.Matches) }

// asOwn returns one of acceptedCodecs with the payload type that the phone has for it.
func asOwn(c offer.Codec) offer.Codec {
	if f, ok := c.AMRFormat(); ok {
		c.Fmtp = f.OwnParams()
		return c
	}
	own, _ := offer.Find(ownCodecs, c)
	own.PT = c.PT
	return own
}

func eventAt(rate uint32, pt uint8) offer.Codec {
	return offer.Codec{PT: pt, Name: offer.TelephoneEvent, Rate: rate, Fmtp: "0-15"}
}

// eventFor returns the telephone-event of a list at the clock of the audio (RFC 4733 §2.1), or
// else at 8 kHz, which some phones use with every codec.
func eventFor(list []offer.Codec, audio offer.Codec) (offer.Codec, bool) {
	for _, rate := range []uint32{audio.Rate, g711.Rate} {
		if event, ok := offer.Find(list, eventAt(rate, 0)); ok {
			return eventAt(rate, event.PT), true
		}
	}
	return offer.Codec{}, false
}

// eventTypes returns the payload types of telephone-event in a list.
func eventTypes(list []offer.Codec) (types []uint8) {
	for _, c := range list {
		if c.Name == offer.TelephoneEvent {
			types = append(types, c.PT)
		}
	}
	return types
}

// choose admits the cheapest codec of an offer that has one of acceptedCodecs; with wideband, G.722
// before all others, and AMR-WB before AMR.
func (n *negotiation) choose(offered []offer.Codec) (offer.Codec, error) {
	rank := func(c offer.Codec) int {
		if n.wideband && c.Name == offer.G722 {
			return -1
		}
		if n.wideband && c.Name == offer.AMRWB {
			return codec.Cost(offer.AMR) - 1
		}
		return codec.Cost(c.Name)
	}
	common := offer.Common(offered, acceptedCodecs)
	if !amr.Installed() {
		if common = offer.Common(common, ownCodecs); len(common) == 0 {
			return offer.Codec{}, amr.MissingError{}
		}
	}
	slices.SortStableFunc(common, func(a, b offer.Codec) int { return cmp.Compare(rank(a), rank(b)) })
	for _, c := range common {
		if n.share.Take(c.Name) {
			return c, nil
		}
	}
	return offer.Codec{}, fmt.Errorf("the media server has no CPU left for %s; offer PCMU or PCMA", common[0].Name)
}

// codecsToOffer returns all that the budget admits. Once a codec is in use, it returns that and
// G.711, so that a failover moves no call to a costlier one. former is the last local list.
func (n *negotiation) codecsToOffer(former []offer.Codec) []offer.Codec {
	audio := offer.Common(former, []offer.Codec{n.agreed.audio})
	if n.lacksAMR() {
		audio = nil
	}
	for _, c := range ownCodecs {
		if !slices.ContainsFunc(audio, c.Matches) && (isG711(c) || n.agreed.audio.Name == "" && n.share.Take(c.Name)) {
			audio = append(audio, c)
		}
	}
	all := audio
	for _, c := range audio {
		event, known := offer.Find(former, eventAt(c.Rate, 0))
		if !known {
			event = eventAt(c.Rate, freeType(slices.Concat(all, former)))
		}
		if !slices.ContainsFunc(all, event.Matches) {
			all = append(all, event)
		}
	}
	return all
}

// lacksAMR reports whether the call uses AMR on a node without its program, as after a failover.
func (n *negotiation) lacksAMR() bool {
	_, uses := n.agreed.audio.AMRFormat()
	return uses && !amr.Installed()
}

// freeType returns a dynamic payload type that a short list does not use.
func freeType(used []offer.Codec) uint8 {
	pt := uint8(101)
	for slices.ContainsFunc(used, func(c offer.Codec) bool { return c.PT == pt }) {
		pt++
	}
	return pt
}

// codecOf returns the codec of a received packet. G.711 is understood at any time.
func (m media) codecOf(pt uint8) (offer.Codec, bool) {
	if pt == m.audio.PT && m.audio.Name != "" {
		return m.audio, true
	}
	if pt == m.offered.PT && m.offered.Name != "" {
		return m.offered, true
	}
	for _, c := range g711Codecs {
		if c.PT == pt {
			return c, true
		}
	}
	return offer.Codec{}, false
}
