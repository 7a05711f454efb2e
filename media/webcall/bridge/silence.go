package bridge

import (
	"net/netip"
	"time"

	"bellwether/media/offer"
	"bellwether/media/stream/reception"
)

// silence tells whose audio is missing.
type silence struct {
	page, sip   reception.Silence
	expected    bool      // both sides should be sending
	recording   bool      // the SIP peer may fall silent once it has spoken
	pageLost    time.Time // zero while the page has its connection
	droppedFrom netip.AddrPort
}

// Establish says that the page has confirmed the SIP peer's answer: until Detach, it can show
// video, and both sides should send audio. A voicemail need not while it records.
func (b *Bridge) Establish(voicemail bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.established, b.silence.recording = true, voicemail
	b.expectAudio(time.Now())
}

// PageLost says that the page's connection has ended. Until SetPage, its further silence is no fault.
func (b *Bridge) PageLost() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silence.pageLost = time.Now()
}

// expectAudio follows a change of the session.
func (b *Bridge) expectAudio(now time.Time) {
	s, m := &b.silence, &b.sip.media[audio]
	if !s.expected {
		s.page.Stop()
		s.sip.Stop()
	}
	s.expected = b.established && m.peer.direction&m.page.direction == offer.SendRecv
	if s.sip.Start(now); b.page.frames || b.page.transport != nil {
		s.page.Start(now)
	}
}

// fromSIP takes a packet that the peer has sent to the audio port.
func (s *silence) fromSIP(p packet, negotiated bool, from netip.AddrPort, now time.Time) {
	switch s.droppedFrom = (netip.AddrPort{}); {
	case s.recording, p.pt == reception.ComfortNoise, len(p.payload) == 0: // a keep-alive (RFC 6263 §4.6)
		s.sip.Heard(reception.ComfortNoise, now)
	case negotiated:
		s.sip.Heard(p.pt, now)
	default:
		s.droppedFrom = from
	}
}

func (s *silence) missing(now time.Time) (page, sip bool) {
	sip = s.expected && s.sip.Exceeded(now)
	if !s.pageLost.IsZero() {
		now = s.pageLost
	}
	return s.expected && s.page.Exceeded(now), sip
}
