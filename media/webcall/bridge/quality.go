package bridge

import (
	"net/netip"
	"time"

	"bellwether/media/offer"
	"bellwether/media/stream/reception"
)

// Quality describes the audio of a call since its start.
type Quality struct {
	Codec     string // the first agreed one; "" without an agreement on audio
	Hold      bool   // the SIP peer has put the call on hold
	Page, SIP Leg
	// DroppedFrom is the source of the last datagram that was dropped since the SIP peer's last audio.
	DroppedFrom netip.AddrPort
}

// Leg describes the audio packets that arrived from one side.
type Leg struct {
	Received, Lost uint64        // RFC 3550 A.3, summed over the sources
	Strays         uint64        // dropped: malformed, from elsewhere (SIP), or of an unknown type (page)
	Jitter         time.Duration // RFC 3550 A.8
	LastPacket     time.Time     // zero if there was none
	Silent         bool          // by reception.Silence, in an established call with audio in both directions
}

// Quality returns the statistics of the call's audio.
func (b *Bridge) Quality() Quality { return b.qualityAt(time.Now()) }

func (b *Bridge) qualityAt(now time.Time) Quality {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, m := &b.streams[audio], &b.sip.media[audio]
	q := Quality{Hold: b.sip.held, Page: leg(&s.up.in, b.pageStrays), SIP: leg(&s.down.in, s.strays)}
	if len(m.peer.codecs) > 0 && m.page.direction != offer.Inactive {
		q.Codec = m.peer.codecs[0].Name
	}
	q.Page.Silent, q.SIP.Silent = b.silence.missing(now)
	q.DroppedFrom = b.silence.droppedFrom
	return q
}

func leg(r *reception.Receiver, strays uint64) Leg {
	return Leg{Received: r.Received(), Lost: r.Lost(), Strays: strays, Jitter: r.Jitter(), LastPacket: r.Last()}
}

// MOS is reception.MOS.
func (l Leg) MOS() float64 { return reception.MOS(l.Received, l.Lost, l.Jitter) }
