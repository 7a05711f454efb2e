// Package bridge carries the media of one call between a page, which uses
// WebRTC or frames of audio, and a SIP peer, which uses RTP, or SRTP with SDES.
//
// It negotiates with both sides (RFC 3264) and forwards packets without
// decoding them. It knows no signalling, has no jitter buffer, retransmits
// only video, and transcodes only frames: between the two laws of G.711, and
// through a Transcoder for a peer that has neither.
//
// Each side sees one SSRC for each kind of media, whose sequence numbers and
// timestamps continue when the source changes; the gaps of a source are
// preserved, and so is the order of its audio. Package stream decides whose RTP is taken, and where
// it may be sent. A negotiation that fails changes nothing. A
// packet that cannot be forwarded is dropped, and silence never ends a call.
//
// All methods are safe for concurrent use; none waits for the network or for a
// callback, and none calls a callback. Lock order: Bridge.mu, then the locks of
// Ports and of package webrtc.
package bridge

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"bellwether/media/codec"
	"bellwether/media/offer"
	"bellwether/media/stream"
	"bellwether/media/stream/secure"
	"bellwether/media/webrtc"
)

var (
	// ErrNoPorts means that every pair of ports in the range is in use.
	ErrNoPorts = stream.ErrNoPorts
	// ErrNotAcceptable means that a session description is malformed or cannot be served.
	ErrNotAcceptable = errors.New("not acceptable")
)

func notAcceptable(cause string) error { return fmt.Errorf("%w: %s", ErrNotAcceptable, cause) }

// Config configures a Bridge.
type Config struct {
	Listener  *webrtc.Listener // nil: frames and text only
	Ports     *stream.Ports
	Advertise netip.Addr // in c= towards SIP; zero: the address of Ports
	Codecs    []string   // the allowed names of offer.Codecs, in order of preference; empty: all

	Destinations stream.Destinations // Own defaults to Advertise
	Transcoder   *Transcoder         // nil: frames need a peer with G.711

	// OnDTMF is called once for each RFC 4733 event of the SIP peer, at its end.
	OnDTMF func(digit byte, d time.Duration)
	// OnFrame is called in frame mode with the SIP peer's audio, which is valid
	// until OnFrame returns. Both callbacks run on the goroutine of a udp.Loop or
	// the Transcoder, without a lock, and must not block. One may still run after Close.
	OnFrame func(ts uint32, pcmu []byte)
	// OnKeyFrameNeeded is called, on a goroutine of its own, to ask a SIP peer that has agreed
	// to neither PLI nor FIR for a key frame.
	OnKeyFrameNeeded func()

	// Prompt returns what Bridge.Prompt plays, as PCMU.
	Prompt func() []byte

	Log *slog.Logger // nil: no log
}

// The indexes of the kinds of media.
const (
	audio = iota
	video
)

var kinds = [...]string{audio: offer.Audio, video: offer.Video}

// Bridge is the media of one call.
type Bridge struct {
	config Config
	cname  string

	mu      sync.Mutex
	closed  bool
	talking bool
	early   bool // see TalkEarly
	page    page
	sip     negotiation
	streams [len(kinds)]track
	reports *time.Timer // nil until there is a transport or a port
	sending eventSender
	tones   toneGuard
	events  stream.Events
	prompt  *prompter // nil unless it plays
	frames  uint16    // the sequence number of the page's last frame
	buf     [webrtc.MaxPacket]byte

	established bool
	silence     silence
	backlog     backlog
	videoTimer  *time.Timer // nil unless video packets wait
	pageStrays  uint64
	transcoding transcoding
	share       codec.Share
}

// track is the forwarding state of one kind of media.
type track struct {
	sockets   *stream.Sockets // nil until the stream is described to SIP
	rtp, rtcp stream.Peer
	srtp      secure.Session
	version   uint64 // of the SDP that they have
	up, down  flow   // page to SIP, and SIP to page
	strays    uint64
}

// New returns a bridge that has no page, no peer and no ports yet.
func New(c Config) *Bridge {
	if len(c.Codecs) == 0 {
		c.Codecs = offer.Codecs()
	}
	if !c.Advertise.IsValid() && c.Ports != nil {
		c.Advertise = c.Ports.Addr()
	}
	c.Advertise = c.Advertise.Unmap()
	c.Destinations.Own = cmp.Or(c.Destinations.Own, c.Advertise)
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	b := &Bridge{config: c, cname: rand.Text()[:16]}
	if c.Transcoder != nil {
		b.share.Budget = c.Transcoder.budget
	}
	b.sip.local = offer.Session{ID: newSessionID()}
	b.page.answer = offer.Session{ID: newSessionID()}
	for k := range b.streams {
		b.streams[k].up.out, b.streams[k].down.out = newSender(), newSender()
		b.streams[k].rtp.Destinations, b.streams[k].rtcp.Destinations = c.Destinations, c.Destinations
	}
	return b
}

// newSessionID fits the signed 32 bits in which some phones keep the identifier.
func newSessionID() uint64 { return 1 + mathrand.Uint64N(1<<31-1) }

// Offer returns the offer for an INVITE or re-INVITE, and takes ports if need
// be (ErrNoPorts). Its version grows by one if it differs from the last
// description. The last agreement stays in force until SetAnswer.
func (b *Bridge) Offer() ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next, err := b.sip.offer()
	if b.charge(); next.lacksG711() { // a refused re-INVITE would end the call
		next = next.widen(b.reserve())
	}
	if err == nil {
		err = b.describe(next)
	}
	if err != nil {
		return nil, fmt.Errorf("make offer: %w", err)
	}
	return b.sip.local.Marshal(), nil
}

// SetAnswer applies an answer to the last offer. It may be called again with
// the answer of the same or another peer. It fails with ErrNotAcceptable.
func (b *Bridge) SetAnswer(sdp []byte, from Source) error {
	remote, err := offer.Parse(sdp)
	if err != nil {
		return fmt.Errorf("apply answer: %w: %w", ErrNotAcceptable, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return fmt.Errorf("apply answer: %w", net.ErrClosed)
	}
	next, err := b.sip.accept(remote, from.signalling(b.config.Destinations), b.config.Advertise)
	if err != nil {
		return fmt.Errorf("apply answer: %w", err)
	}
	b.sip = next
	b.route()
	b.charge()
	return nil
}

// Answer applies an offer of the SIP peer and returns the answer, which has one
// codec for each kind of media. It fails with ErrNotAcceptable or ErrNoPorts.
func (b *Bridge) Answer(sdp []byte, from Source) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.answer(sdp, from)
}

// AnswerDuringOffer is Answer while another peer has the last offer, whose answer SetAnswer still takes.
func (b *Bridge) AnswerDuringOffer(sdp []byte, from Source) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	offered := b.sip.local.Media
	answer, err := b.answer(sdp, from)
	if err == nil {
		b.sip.local.Media = offered
		b.sip.local.Version++ // they differ from the answer
	}
	return answer, err
}

func (b *Bridge) answer(sdp []byte, from Source) ([]byte, error) {
	remote, err := offer.Parse(sdp)
	if err != nil {
		return nil, fmt.Errorf("answer offer: %w: %w", ErrNotAcceptable, err)
	}
	defer b.charge()
	signalling := from.signalling(b.config.Destinations)
	next, err := b.sip.answer(remote, signalling, b.config.Advertise)
	if err != nil && b.sip.frames {
		next, err = b.sip.answerWith(b.reserve(), remote, signalling, b.config.Advertise)
	}
	if err == nil {
		err = b.describe(next)
	}
	if err != nil {
		return nil, fmt.Errorf("answer offer: %w", err)
	}
	return b.sip.local.Marshal(), nil
}

// NeedsOffer reports whether the agreement with the SIP peer does not fit the
// page, so that a re-INVITE with Offer is due. That is so after SetPage has
// said so, and after SetAnswer if the page changed while the offer was out.
func (b *Bridge) NeedsOffer() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sip.stale()
}

// describe completes the local description of next with address, ports and
// version, and puts next in force.
func (b *Bridge) describe(next negotiation) error {
	if b.closed {
		return net.ErrClosed
	}
	if err := b.open(next.local); err != nil {
		return err
	}
	next.local.Addr = b.config.Advertise
	for k := range kinds {
		if i := activeLine(next.local.Media, k); i >= 0 {
			next.local.Media[i].Port = b.streams[k].sockets.Addr().Port()
		}
	}
	if next.restored || string(next.local.Marshal()) != string(b.sip.local.Marshal()) {
		next.local.Version++
	}
	next.restored = false
	b.sip = next
	b.route()
	return nil
}

// open takes the ports that the description needs, all or none.
func (b *Bridge) open(local offer.Session) error {
	var taken [len(kinds)]*stream.Sockets
	for k := range kinds {
		if b.streams[k].sockets != nil || activeLine(local.Media, k) < 0 {
			continue
		}
		var err error
		other := cmp.Or(taken[audio], b.streams[audio].sockets, b.streams[video].sockets)
		if taken[k], err = b.config.Ports.TakeBeside(other, k == audio, b.handler(k, false), b.handler(k, true)); err != nil {
			taken[audio].Close()
			return err
		}
	}
	for k, s := range taken {
		if s != nil {
			b.streams[k].sockets = s
			b.startReports()
		}
	}
	return nil
}

// Detach forgets the SIP peer: nothing is sent to it or taken from it. The
// ports stay, and so does the effect of Talk.
func (b *Bridge) Detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for k := range kinds {
		b.sip.media[k].peer = peer{}
	}
	b.sip.attached, b.sip.held, b.early = false, false, false
	b.established, b.backlog = false, backlog{}
	b.sending.clear()
	b.stopPrompt()
	b.events = stream.Events{}
	b.route()
}

// Talk starts forwarding the page's media to the SIP peer. Before, media flows
// only towards the page.
func (b *Bridge) Talk() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.talking = true
}

// TalkEarly forwards the page's audio before Talk, until Detach (RFC 3960 §3.3).
func (b *Bridge) TalkEarly() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.early = true
}

// PeerSSRC returns the source of the SIP peer's last audio; 0 if there was none.
func (b *Bridge) PeerSSRC() uint32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.streams[audio].down.in.SSRC()
}

// Close releases the ports and the transport. Quality and State keep working.
func (b *Bridge) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	b.closed = true
	b.routeTranscoding()
	b.share.Close()
	b.sending.clear()
	b.stopPrompt()
	if b.reports != nil {
		b.reports.Stop()
	}
	if b.page.transport != nil {
		b.page.transport.Close()
	}
	for k := range b.streams {
		b.streams[k].sockets.Close()
	}
}
