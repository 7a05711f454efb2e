package bridge

import (
	"net/netip"
	"slices"
	"strings"

	"bellwether/media/offer"
)

// Widen returns an offer of the bridge with the codecs to which frames can be transcoded, for a
// peer that has refused it; nil if there are none to add. SetAnswer then takes the answer to either.
func (b *Bridge) Widen(refused []byte) []byte {
	wider, err := offer.Parse(refused)
	if err != nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := activeLine(wider.Media, audio)
	if i < 0 || slices.ContainsFunc(wider.Media[i].Codecs, isWideband) {
		return nil
	}
	more := b.reserve()
	if more == nil {
		return nil
	}
	b.sip = b.sip.widen(more)
	wider.Media[i].Codecs = b.sip.media[audio].with(wider.Media[i].Codecs, more)
	return wider.Marshal()
}

func isWideband(c offer.Codec) bool { return c.Name == offer.G722 || c.Name == offer.Opus }

// lacksG711 reports whether the page's frames do not fit any agreed codec.
func (n negotiation) lacksG711() bool {
	agreed := n.media[audio].peer.codecs
	return n.frames && len(agreed) > 0 && !slices.ContainsFunc(agreed, isG711)
}

// transcodes reports whether the peer could have agreed on G.711 for frames, and has not.
func (n negotiation) transcodes() bool { return n.admitted && n.lacksG711() }

// widen adds codecs to the offer that is out, after G.711.
func (n negotiation) widen(more []offer.Codec) negotiation {
	if i := activeLine(n.local.Media, audio); i >= 0 && len(more) > 0 {
		n.local.Media, n.widened = slices.Clone(n.local.Media), true
		n.local.Media[i].Codecs = n.media[audio].with(n.local.Media[i].Codecs, more)
	}
	return n
}

// with returns the codecs of list, then more, then telephone-event for each clock rate.
func (m *media) with(list, more []offer.Codec) []offer.Codec {
	all := slices.DeleteFunc(slices.Concat(list, more), func(c offer.Codec) bool { return c.Name == offer.TelephoneEvent })
	wide := media{page: capability{codecs: all}, bound: m.bound}
	list = wide.offered(audio)
	m.bound = wide.bound
	return list
}

// answerWith is answer for a page whose frames are transcoded to one of codecs.
func (n negotiation) answerWith(codecs []offer.Codec, remote *offer.Session, signalling, own netip.Addr) (negotiation, error) {
	page := n.media[audio].page
	n.media[audio].page.codecs = codecs
	n, err := n.answer(remote, signalling, own)
	n.media[audio].page, n.admitted = page, true
	return n, err
}

// reserve returns the codecs to which frames can be transcoded, the cheapest first, and keeps
// processor time for any of them until charge.
func (b *Bridge) reserve() (codecs []offer.Codec) {
	t := b.config.Transcoder
	if t == nil || b.closed || !b.sip.frames || t.client.Down() && !b.sip.transcodes() {
		return nil
	}
	for _, name := range []string{offer.Opus, offer.G722} {
		switch c, _ := offer.Lookup(name); {
		case !slices.ContainsFunc(b.config.Codecs, func(allowed string) bool { return strings.EqualFold(allowed, name) }):
		case codecs != nil || b.share.Take(name):
			codecs = slices.Insert(codecs, 0, c)
		case !b.sip.transcodes():
			b.config.Log.Warn("no processor time left to transcode", "codec", name)
		}
	}
	return codecs
}

// charge leaves the call the processor time of the codec in use.
func (b *Bridge) charge() { b.share.Force(b.transcoding.codec.Name) }
