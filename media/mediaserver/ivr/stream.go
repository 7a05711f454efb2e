package ivr

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec"
	"bellwether/media/codec/amr"
	"bellwether/media/codec/g711"
	"bellwether/media/stream"
	"bellwether/media/stream/secure"
)

const (
	catchUp = 5  // frames that are sent at once after a stall
	leadIn  = 15 // frames of silence before the first clip, while the phone opens its audio path
	maxKeys = 64 // that wait to be read
	// duplicateWindow is the time in which a key by INFO and the same by RTP are one key.
	duplicateWindow = time.Second
)

// Socket is the RTP socket of a call. *stream.Sockets is one.
type Socket interface {
	Addr() netip.AddrPort
	WriteTo(datagram []byte, to netip.AddrPort) error
	Close()
}

// rtpSession is the RTP session of a call. It sends a frame every 20 ms, silent or not.
type rtpSession struct {
	socket Socket
	keys   chan byte

	mu        sync.Mutex
	media     media
	peer      stream.Peer
	srtp      secure.Session
	events    stream.Events
	header    rtp.Header
	lead      int // frames of leadIn that were sent
	playing   []byte
	played    chan struct{} // nil if no clip plays
	listening bool
	tape      tape
	lastKey   pressed
	inBand    inBand
	inbound   inbound
	encoder   codec.Encoder // nil until the codec's first frame
	frame     uint32        // the number of the last one
	bridged   bool
	request   amr.Request

	// Buffers of the frame that is being sent.
	pcm             [frameSamples]int16
	payload, packet []byte
}

type pressed struct {
	key    byte
	byInfo bool
	at     time.Time
}

func newRTPSession(d stream.Destinations) *rtpSession {
	s := &rtpSession{peer: stream.Peer{Destinations: d}, keys: make(chan byte, maxKeys), header: rtp.Header{Version: 2, Marker: true, SSRC: rand.Uint32()}}
	s.inbound = inbound{rate: codec.Narrowband, hear: s.hear}
	return s
}

// startAt numbers the first frame. It precedes run.
func (s *rtpSession) startAt(frame uint32) {
	s.header.SequenceNumber, s.frame = uint16(frame), frame
}

// configure applies a negotiation. signalling is the sdp.Source of the caller's description.
func (s *rtpSession) configure(m media, signalling netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peer.Signal(stream.Remote(m.remote, signalling), signalling, m.version != s.media.version, time.Now())
	s.srtp.SetKeys(m.ours, m.theirs)
	if m.audio.Encoding() != s.media.audio.Encoding() {
		s.encoder, s.header.Marker, s.request = nil, true, 0
	}
	if m.sends && !s.media.sends {
		s.tape.resume(time.Now())
	}
	s.media = m
}

// activity returns when the caller's last packet came, and whether the call is on hold.
func (s *rtpSession) activity() (heard time.Time, held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peer.Heard(), !s.media.sends
}

// Held implements Line.
func (s *rtpSession) Held() bool {
	_, held := s.activity()
	return held
}

// Start implements Line. A clip does not advance while the call is on hold.
func (s *rtpSession) Start(clip Clip) <-chan struct{} {
	var audio []byte
	if clip != nil {
		audio = clip.Audio()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.playing, s.played = audio, make(chan struct{})
	return s.played
}

// Keys implements Line.
func (s *rtpSession) Keys() <-chan byte { return s.keys }

// Listen implements Line.
func (s *rtpSession) Listen(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if on && !s.listening {
		s.tape = tape{began: time.Now()}
	}
	s.listening = on
}

// heard returns the result of Line.Heard, and the audio that is not in the records yet.
func (s *rtpSession) heard() (ordered, fresh []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if fresh = s.tape.fresh(); s.listening {
		return s.tape.take(reorderWindow), fresh
	}
	return s.tape.take(0), fresh
}

// run sends while serving reports true, until done is closed or a mixer takes over.
func (s *rtpSession) run(done <-chan struct{}, serving func() bool) {
	Pace(done, func(late bool) bool { return s.send(late || !serving()) })
}

// send sends the next frame, or only lets its time pass. It reports false once a mixer sends.
func (s *rtpSession) send(skip bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.bridged:
		return false
	case skip || !s.media.sends:
		s.transmit(nil)
	default:
		s.transmit(s.nextPayload())
	}
	return true
}

// nextPayload encodes a frame of the clip, or of silence.
func (s *rtpSession) nextPayload() []byte {
	pcm := s.pcm[:]
	clear(pcm)
	if s.lead < leadIn {
		s.lead++
	} else if s.played != nil {
		n := len(g711.PCMU.Decode(pcm[:0], s.playing[:min(len(s.playing), frameSamples)]))
		if s.playing = s.playing[n:]; len(s.playing) == 0 {
			close(s.played)
			s.played = nil
		}
	}
	if s.encoder == nil {
		s.encoder, _ = codec.NewEncoder(s.media.audio.Encoding(), codec.Narrowband) // it knows acceptedCodecs
	}
	codec.RequestMode(s.encoder, s.request)
	s.payload, _ = s.encoder.Encode(s.payload[:0], pcm) // an error is a lost packet
	return s.payload
}

// transmit sends the payload of the next frame, if it has one.
func (s *rtpSession) transmit(payload []byte) {
	if s.frame++; len(payload) == 0 {
		s.header.Marker = true
		return
	}
	var header [12]byte
	s.header.PayloadType, s.header.Timestamp = s.media.audio.PT, s.frame*uint32(codec.FrameSamples(int(s.media.audio.Rate)))
	_, _ = s.header.MarshalTo(header[:]) // it has no extensions
	s.packet = append(append(s.packet[:0], header[:]...), payload...)
	packet := s.srtp.Encrypt(s.packet, time.Now())
	if to := s.peer.Destination(); to.IsValid() && packet != nil {
		_ = s.socket.WriteTo(packet, to) // an error is a lost packet
	}
	s.header.Marker = false
	s.header.SequenceNumber++
}

const comfortNoise = 13 // RFC 3389

// receive is the handler of the socket.
func (s *rtpSession) receive(datagram []byte, from netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var p rtp.Packet
	if p.Unmarshal(s.srtp.Decrypt(datagram)) != nil || p.Version != 2 {
		return
	}
	now, isEvent := time.Now(), s.media.isEvent(p.PayloadType)
	audio, isAudio := s.media.codecOf(p.PayloadType)
	switch plausible := isEvent || isAudio || p.PayloadType == comfortNoise; {
	case !plausible || !s.peer.Accept(from, p.SSRC, !s.media.sends, now):
	case isEvent:
		event := stream.EventPacket{SSRC: p.SSRC, Timestamp: p.Timestamp, Sequence: p.SequenceNumber, Marker: p.Marker, Payload: p.Payload, Rate: s.media.audio.Rate}
		if key, _ := s.events.Receive(event, now); strings.IndexByte(AnyKey, key) >= 0 {
			s.press(pressed{key: key, at: now})
		}
	case isAudio && s.media.sends: // music on hold is no message, and stays out of a room
		if f, ok := audio.AMRFormat(); ok {
			s.request = f.RequestIn(p.Payload, s.request)
		}
		s.inbound.receive(audio, &p, now)
	}
}

// hear takes the audio of a call that is not bridged.
func (s *rtpSession) hear(sound Sound) {
	now := time.Now()
	if s.listening {
		s.tape.write(sound.SSRC, sound.Timestamp, g711.PCMU.Encode(nil, sound.PCM), now)
	}
	for _, key := range s.inBand.hear(sound, now) {
		s.queue(key)
	}
}

func (s *rtpSession) pressByInfo(key byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.press(pressed{key: key, byInfo: true, at: time.Now()})
}

// press queues a key. Some phones send each key in both ways.
func (s *rtpSession) press(p pressed) {
	if p.key == NoKey {
		return
	}
	if last := s.lastKey; p.key == last.key && p.byInfo != last.byInfo && p.at.Sub(last.at) < duplicateWindow {
		s.lastKey = pressed{}
		return
	}
	if s.lastKey = p; !s.inBand.signalled(p) {
		s.queue(p.key)
	}
}

func (s *rtpSession) queue(key byte) {
	select {
	case s.keys <- key:
	default:
	}
}
