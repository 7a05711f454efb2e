package bridge

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/media/offer"
	"bellwether/media/webrtc"
)

// Page is what a page asks for. With Audio and without SDP it is in frame mode,
// which has no video. With neither Audio nor Video it is text only.
type Page struct {
	SDP          string // the WebRTC offer
	Audio, Video bool
}

// page is the state of the negotiation with the page.
type page struct {
	frames    bool
	session   uint64          // of o= in the offer; a new PeerConnection has a new one
	lines     []offer.Media   // of the offer, with the allowed codecs only
	index     [len(kinds)]int // in lines, or -1
	bundled   bool
	remote    webrtc.Parameters
	transport *webrtc.Transport // nil without WebRTC
	answer    offer.Session     // the last one
}

// videoLine returns the offer's m-line for video; zero if there is none.
func (p *page) videoLine() offer.Media {
	if p.transport == nil || p.index[video] < 0 {
		return offer.Media{}
	}
	return p.lines[p.index[video]]
}

func format(c offer.Codec) string { return strconv.Itoa(int(c.PT)) }

// SetPage applies the page's offer, or its choice of frames or text. An offer
// from another PeerConnection or with another fingerprint replaces the
// transport; other ICE credentials alone restart ICE and keep the keys. reoffer
// is the result of NeedsOffer. SetPage fails with ErrNotAcceptable.
func (b *Bridge) SetPage(p Page) (reoffer bool, err error) {
	next, capabilities, err := readPage(p, b.config.Codecs)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		err = b.connect(&next)
	}
	if err != nil {
		return false, fmt.Errorf("apply page's offer: %w", err)
	}
	if old := b.page.transport; old != next.transport || next.frames {
		if old != nil {
			old.Close()
		}
		for k := range b.streams {
			b.streams[k].up.in.Restart()
			b.streams[k].down.needsKeyFrame = true
		}
		b.restartVideo(&b.streams[video].up, &b.streams[video].down)
	}
	if !b.silence.pageLost.IsZero() {
		b.silence.page.Stop()
		b.silence.pageLost = time.Time{}
	}
	next.answer = b.page.answer
	b.page, b.sip.frames = next, next.frames
	if !next.frames { // a return to frames is admitted anew
		b.sip.widened, b.sip.admitted = false, false
	}
	for k, c := range capabilities {
		b.sip.media[k].page = c
	}
	b.route()
	return b.sip.stale(), nil
}

// connect gives next its transport: the current one or a new one.
func (b *Bridge) connect(next *page) (err error) {
	old := &b.page
	switch {
	case b.closed:
		return net.ErrClosed
	case next.lines == nil:
		return nil
	case b.config.Listener == nil:
		return notAcceptable("WebRTC is not available")
	case old.transport != nil && next.remote == old.remote:
		next.transport = old.transport
		return nil
	case old.transport != nil && next.remote.Fingerprint == old.remote.Fingerprint && next.session == old.session:
		next.transport = old.transport
		return old.transport.Restart(next.remote.Ufrag)
	}
	next.transport, err = b.config.Listener.NewTransport(next.remote, b.fromPage)
	if errors.Is(err, webrtc.ErrFingerprint) {
		return notAcceptable("the offer has no valid fingerprint")
	}
	if err == nil {
		b.startReports()
	}
	return err
}

// readPage checks what the page asks for against the allowed codecs.
func readPage(p Page, allowed []string) (next page, capabilities [len(kinds)]capability, err error) {
	// A call without audio still has an inactive m-line, since phones expect one.
	var all, laws []offer.Codec
	for _, name := range allowed {
		if c, ok := offer.Lookup(name); ok && c.Kind() == offer.Audio {
			all = append(all, c)
			if isG711(c) {
				laws = append(laws, c)
			}
		}
	}
	capabilities[audio].codecs = all
	switch {
	case len(all) == 0 || p.SDP == "" && p.Audio && len(laws) == 0:
		return next, capabilities, notAcceptable("no codec in common")
	case !p.Audio && !p.Video:
		return next, capabilities, nil
	case p.SDP == "" && p.Audio:
		capabilities[audio] = capability{laws, offer.SendRecv}
		return page{frames: true}, capabilities, nil
	case p.SDP == "":
		return next, capabilities, notAcceptable("video needs WebRTC")
	}

	remote, err := offer.Parse([]byte(p.SDP))
	if err != nil {
		return next, capabilities, fmt.Errorf("%w: %w", ErrNotAcceptable, err)
	}
	next = page{session: remote.ID, lines: remote.Media, bundled: len(remote.Bundle) > 0}
	for k, wanted := range [...]bool{audio: p.Audio, video: p.Video} {
		cause := next.choose(k, allowed, remote.Bundle)
		if cause != "" && wanted && (k == audio || !p.Audio) {
			return next, capabilities, notAcceptable(cause)
		}
		if cause == "" && wanted {
			line := next.lines[next.index[k]]
			capabilities[k] = capability{line.Codecs, line.Direction}
		}
	}
	var first offer.Media // the first accepted m-line describes the transport
	for i, line := range next.lines {
		if !slices.Contains(next.index[:], i) {
			next.lines[i] = line.Rejected()
		} else if first.Kind == "" {
			first = line
		}
	}
	next.remote = webrtc.Parameters{Ufrag: first.Ufrag, Pwd: first.Pwd, Fingerprint: first.Fingerprint}
	switch {
	case first.Ufrag == "" || first.Pwd == "" || remote.ICELite:
		err = notAcceptable("the offer does not use full ICE")
	case !first.RTCPMux:
		err = notAcceptable("the offer does not multiplex RTCP")
	case first.Setup == "passive":
		err = notAcceptable("the offer does not allow the DTLS server role")
	}
	return next, capabilities, err
}

// choose finds the first m-line of a kind that can be served, or says why there is none.
func (p *page) choose(k int, allowed, bundle []string) (cause string) {
	p.index[k], cause = -1, "the offer has no "+kinds[k]
	for i, m := range p.lines {
		if m.Kind != kinds[k] || m.Port == 0 && !m.BundleOnly {
			continue
		}
		codecs := offer.Select(m.Codecs, m.Kind, allowed)
		switch {
		case !strings.Contains(m.Proto, "RTP/SAVP"):
			cause = "the offer does not use DTLS-SRTP"
		case !slices.Contains(bundle, m.Mid) && (p.bundled || k == video && p.index[audio] >= 0):
			cause = "the offer does not bundle its media"
		case len(codecs) == 0:
			cause = "no codec in common"
		default:
			p.index[k], p.lines[i].Codecs = i, codecs
			return ""
		}
	}
	return cause
}

// PageAnswer returns the answer to the page's last offer as things stand, or ""
// without WebRTC. It returns the same string until something changes. Without
// an agreement with the SIP peer it lists every codec that could be forwarded.
// Media that is not in use is inactive rather than rejected.
func (b *Bridge) PageAnswer() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := &b.page
	if p.transport == nil {
		return ""
	}
	public, local := b.config.Listener.Public(), p.transport.Local()
	next := offer.Session{ID: p.answer.ID, Version: p.answer.Version, Addr: public.Addr(), ICELite: true}
	for i, theirs := range p.lines {
		line := theirs.Rejected()
		if k := slices.Index(p.index[:], i); k >= 0 {
			line.Codecs, line.Direction = b.sip.forPage(k, theirs.Codecs)
			line.Port, line.RTCPMux, line.Setup = public.Port(), true, "passive"
			line.Ufrag, line.Pwd, line.Fingerprint = local.Ufrag, local.Pwd, local.Fingerprint
			line.SSRC, line.CNAME = b.streams[k].down.out.ssrc, b.cname
			if k == video {
				line.NACK, line.PLI, line.FIR, line.Bandwidth = theirs.NACK, theirs.PLI, theirs.FIR, b.sip.media[k].peer.bandwidth
			}
			if next.Bundle == nil {
				line.Candidates = b.config.Listener.Candidates()
			}
			if p.bundled {
				next.Bundle = append(next.Bundle, line.Mid)
			}
		}
		next.Media = append(next.Media, line)
	}
	if string(next.Marshal()) != string(p.answer.Marshal()) {
		next.Version++
	}
	p.answer = next
	return string(next.Marshal())
}

// forPage returns the codecs and the direction for the answer to the page.
func (n negotiation) forPage(k int, offered []offer.Codec) ([]offer.Codec, offer.Direction) {
	m := n.media[k]
	direction := m.page.direction.Reverse()
	if n.attached {
		direction &= m.peer.direction
	}
	var agreed []offer.Codec
	for _, theirs := range m.peer.codecs {
		if c, ok := offer.Find(offered, theirs); ok && !slices.ContainsFunc(agreed, c.Matches) {
			agreed = append(agreed, c.Limit(theirs))
		}
	}
	if agreed == nil {
		return offered, direction
	}
	return agreed, direction
}
