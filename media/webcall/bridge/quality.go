package bridge

import (
	"time"

	"bellwether/media/offer"
	"bellwether/media/stream/reception"
)

// Quality describes the audio of a call since its start.
type Quality struct {
	Codec     string // the first agreed one; "" without an agreement on audio
	Hold      bool   // the SIP peer has put the call on hold
	Page, SIP Leg
	MOS       float64 // of the worse direction, 1 to 4.5; 0 without audio
}

// Leg describes the audio packets that arrived from one side.
type Leg struct {
	Received, Lost uint64        // RFC 3550 A.3, summed over the sources
	Strays         uint64        // dropped: malformed, from elsewhere (SIP), or of an unknown type (page)
	Jitter         time.Duration // RFC 3550 A.8
	LastPacket     time.Time     // zero if there was none
}

// Quality returns the statistics of the call's audio.
func (b *Bridge) Quality() Quality {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, m := &b.streams[audio], &b.sip.media[audio]
	q := Quality{Hold: b.sip.held, Page: leg(&s.up.in, b.pageStrays), SIP: leg(&s.down.in, s.strays)}
	if len(m.peer.codecs) > 0 && m.page.direction != offer.Inactive {
		q.Codec = m.peer.codecs[0].Name
	}
	for _, l := range []Leg{q.Page, q.SIP} {
		if l.Received > 0 && (q.MOS == 0 || l.mos() < q.MOS) {
			q.MOS = l.mos()
		}
	}
	return q
}

func leg(r *reception.Receiver, strays uint64) Leg {
	return Leg{Received: r.Received(), Lost: r.Lost(), Strays: strays, Jitter: r.Jitter(), LastPacket: r.Last()}
}

func (l Leg) mos() float64 { return reception.MOS(l.Received, l.Lost, l.Jitter) }
