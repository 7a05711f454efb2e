package bridge

import (
	"time"

	"bellwether/media/offer"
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
	q := Quality{Hold: b.sip.held, Page: s.up.in.leg(b.pageStrays), SIP: s.down.in.leg(s.strays)}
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

func (r *receiver) leg(strays uint64) Leg {
	l := Leg{Received: r.received, Lost: r.lost(), Strays: strays, LastPacket: r.last}
	if r.rate != 0 {
		l.Jitter = time.Duration(r.jitter / float64(r.rate) * float64(time.Second))
	}
	return l
}

// mos is the E-model of ITU-T G.107 with its default values, for G.711 with
// loss concealment (Ie 0, Bpl 25.1) whatever the codec. The delay is not
// measured: it is taken as 60 ms and a jitter buffer of twice the jitter.
func (l Leg) mos() float64 {
	delay := 60 + 2*l.Jitter.Seconds()*1000
	loss := 100 * float64(l.Lost) / float64(l.Lost+l.Received)
	r := max(0, 93.2-0.024*delay-0.11*max(0, delay-177.3)-95*loss/(loss+25.1))
	return max(1, 1+0.035*r+7e-6*r*(r-60)*(100-r))
}
