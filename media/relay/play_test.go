package relay

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/relay/session"
	"bellwether/media/relay/sound"
	"bellwether/media/stream"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const musicHz = 700

var (
	pcmu   = session.Format{Name: "PCMU", Rate: 8000}
	events = session.Format{PT: 101, Rate: 8000}
	music  = session.Play{Sound: session.Music, Format: pcmu, Yields: true}
)

// testSounds has a tone for music, and the real others.
func testSounds(t testing.TB) func(session.Sound, string) [][]byte {
	pcm := make([]int16, 160)
	tone.NewGenerator(musicHz, 8000).Fill(pcm)
	loops, library := map[session.Sound][][]byte{session.Music: {g711.PCMU.Encode(nil, pcm)}}, sound.New("", slog.New(slog.DiscardHandler))
	for _, name := range []session.Sound{session.Ringback, session.Silence} {
		eventually.True(t, soak.HangTimeout, "the sound is ready", func() bool {
			loops[name] = library.Frames(name, pcmu.Name)
			return loops[name] != nil
		})
	}
	return func(name session.Sound, _ string) [][]byte { return loops[name] }
}

// newPlayingNode returns a node whose rounds only the test runs.
func newPlayingNode(t testing.TB) *node {
	n := newNode(t)
	n.config.Sounds = testSounds(t)
	n.stopTickers()
	return n
}

func (n *node) stopTickers() {
	n.manual = true
	for _, sh := range n.shards {
		sh.ticking = true
	}
}

func (n *node) play(d time.Duration) {
	for range d / frameTime {
		n.advance(frameTime)
		for _, sh := range n.shards {
			sh.playRound()
		}
		n.stopTickers()
	}
}

// listener fails the test unless all that it gets is one stream.
type listener struct {
	peer
	t    *testing.T
	last *rtp.Packet
	gap  uint16 // that the next packet may leave
}

func (l *listener) next() *rtp.Packet {
	l.t.Helper()
	p := new(rtp.Packet)
	must(l.t, p.Unmarshal(bytes.Clone(l.Receive())))
	if b := l.last; b != nil {
		ticks, sameEvent := p.Timestamp-b.Timestamp, p.PayloadType == events.PT && !p.Marker
		if p.SSRC != b.SSRC || p.SequenceNumber-b.SequenceNumber-1 > l.gap || (ticks < 160) != sameEvent || ticks > 5*8000 {
			l.t.Fatalf("got %+v after %+v", p.Header, b.Header)
		}
	}
	l.last, l.gap = p, 0
	return p
}

func (l *listener) hears(hz float64, frames int) {
	l.t.Helper()
	var pcm []int16
	for range frames {
		pcm = g711.PCMU.Decode(pcm, l.next().Payload)
	}
	if found, ok := tone.Detect(pcm, []float64{hz}); !ok || found.SNR < 15 {
		l.t.Fatalf("got %+v, want %v Hz", found, hz)
	}
}

func (l *listener) gets(from peer, packet []byte) {
	l.t.Helper()
	from.Send(packet)
	equal(l.t, "payload", string(l.next().Payload), string(packet[headerSize:]))
}

func TestMusicAndRingbackContinueTheStream(t *testing.T) {
	for _, mode := range []string{"RTP", "SRTP", "WebRTC"} {
		t.Run(mode, func(t *testing.T) {
			n := newPlayingNode(t)
			s, st, plain, holder := newSession(t)
			held := &listener{peer: plain, t: t}
			switch mode {
			case "SRTP":
				held.peer = withSDES(plain, &st.Access, "AES_CM_128_HMAC_SHA1_80")
			case "WebRTC":
				browser, w := withWebRTC(t, st)
				held.peer, w.RemoteUfrag, w.RemoteFingerprint = browser, browser.Ufrag, browser.Fingerprint
				must(t, n.Put(s))
				browser.Check(w.Ufrag, w.Pwd, true)
				handshake(n, &s, browser)
			}
			must(t, n.Put(s))
			held.gets(holder, audio(1, 10))
			st.Held, st.Core.Splice, st.Access.Play = true, true, music
			must(t, n.Put(s))
			n.play(yieldStep - frameTime)
			for range 10 {
				n.play(time.Second)
				held.hears(musicHz, 50)
			}
			equal(t, "one-way sessions", n.Totals().OneWay, 0)

			n.store(&s)
			n.play(time.Second) // which the next gateway does not know of
			held.hears(musicHz, 50)
			n, held.gap = n.failover(&s), maxUnstored
			n.play(yieldStep - frameTime + time.Second)
			held.hears(musicHz, 50)

			st.Access.Play = session.Play{Sound: session.Ringback, Format: pcmu}
			must(t, n.Put(s))
			n.accepts(holder, audio(1, 11))
			n.play(time.Second)
			held.hears(425, 50)

			st.Held, st.Access.Play = false, session.Play{}
			must(t, n.Put(s))
			n.play(time.Second)
			held.gets(holder, audio(1, 12))
			held.gets(holder, audio(1, 13))
		})
	}
}

func TestMusicYieldsToTheHoldersOwnButNotToSilence(t *testing.T) {
	n := newPlayingNode(t)
	s, st, a, holder := newSession(t)
	held := &listener{peer: a, t: t}
	st.Core.Splice, st.Access.Play = true, music
	must(t, n.Put(s))
	for i := range 50 {
		held.gets(holder, audio(1, i))
		n.play(frameTime)
	}
	n.play(maxYield - 2*frameTime)
	for i := range 3 {
		n.play(10 * frameTime)
		n.accepts(holder, append(audio(1, 50+i)[:headerSize], bytes.Repeat([]byte{g711.PCMU.Silence()}, 160)...))
	}
	held.hears(musicHz, 30)
	held.gets(holder, audio(1, 53))
}

func TestMusicEndsWhenBothPeersAreGone(t *testing.T) {
	n := newPlayingNode(t)
	s, st, a, b := newSession(t)
	st.Core.Splice, st.Access.Play = true, music
	must(t, n.Put(s))
	n.advance(maxUnheard)
	n.play(time.Second)
	passes(t, b, a, audio(1, 1))
}

func TestAudioUnderZRTPGetsNoMusic(t *testing.T) {
	n := newPlayingNode(t)
	s, st, a, b := newSession(t)
	must(t, n.Put(s))
	passes(t, a, b, []byte("\x10\x00\x00\x01ZRTP\x00\x00\x00\x01PZ\x00\x13Confirm1"))
	st.Core.Splice, st.Access.Play = true, music
	n.failover(&s).play(time.Second)
	passes(t, b, a, audio(1, 1))
}

func TestAForwardedCallStartsThoughBothProvidersWait(t *testing.T) {
	n := newPlayingNode(t)
	in, first, caller, _ := newSession(t)
	out, second, plain, _ := newSession(t)
	callee := withSDES(plain, &second.Access, "AES_CM_128_HMAC_SHA1_80")
	out.ID, first.Core.Remote, second.Core.Remote = "out", second.Core.Local, first.Core.Local
	for _, s := range []session.Session{in, out} {
		s.Streams[0].Core.Splice, s.Streams[0].Access.Play = true, session.Play{Sound: session.Silence, Format: pcmu}
		must(t, n.Put(s))
	}
	n.play(silenceDelay + 4*frameTime)
	a, b := &listener{peer: caller, t: t}, &listener{peer: callee, t: t}
	for range 5 {
		equal(t, "payload", string(a.next().Payload)+string(b.next().Payload), string(bytes.Repeat([]byte{g711.PCMU.Silence()}, 320)))
	}
	b.gets(a, audio(1, 1))
	n.play(time.Second)
	a.gets(b, audio(2, 1))
	b.gets(a, audio(1, 2))
}

// keyPacket returns the nth packet of the source 1, for a key that began at the packet start.
func keyPacket(digit byte, start, n int, end bool) []byte {
	b, payload := audio(1, start), stream.EventPayload(digit, 100*time.Millisecond, 8000, end)
	if b[1], b[3] = events.PT, byte(n); n == start {
		b[1] |= 0x80
	}
	return append(b[:headerSize], payload[:]...)
}

func TestKeysAreSentOnceAsEventsOfTheStream(t *testing.T) {
	n := newPlayingNode(t)
	s, st, plain, phone := newSession(t)
	provider := &listener{peer: withSDES(plain, &st.Access, "AES_CM_128_HMAC_SHA1_80"), t: t}
	st.Core.Splice, st.Access.Events = true, events
	press := func(digits string) {
		for _, digit := range []byte(digits) {
			st.Access.Keys = append(st.Access.Keys, session.Key{Number: uint64(len(st.Access.Keys) + 1), Digit: digit, Duration: 100 * time.Millisecond})
		}
		must(t, n.Put(s))
	}
	press("")
	provider.gets(phone, audio(1, 1))
	press("55")
	press("#")
	n.accepts(phone, keyPacket('#', 2, 2, true)) // the phone sends both
	n.play(frameTime)
	n.accepts(phone, audio(1, 3))
	n.play(time.Second)
	var decoder stream.Events
	got := ""
	for range 3 * 7 {
		p := provider.next()
		if _, ended := decoder.Receive(stream.EventPacket{Timestamp: p.Timestamp, Sequence: p.SequenceNumber, Marker: p.Marker, Payload: p.Payload, Rate: 8000}, n.clock); ended[1].Digit != 0 {
			got += fmt.Sprintf("%c %v,", ended[1].Digit, ended[1].Duration)
		}
	}
	equal(t, "keys", got, "5 100ms,5 100ms,# 100ms,")
	provider.gets(phone, keyPacket('7', 4, 4, true))
	press("7")
	n.play(time.Second)
	provider.gets(phone, audio(1, 5))
}

func TestEventsAreReportedOnceAndLeaveNoGap(t *testing.T) {
	n := newNode(t)
	s, st, provider, b := newSession(t)
	phone := &listener{peer: b, t: t}
	st.Access.Splice, st.Access.Events, st.Access.ReportEvents = true, events, []uint8{events.PT}
	must(t, n.Put(s))
	keyed := n.Keyed()
	phone.gets(provider, audio(1, 1))
	for i := range 4 {
		provider.Send(keyPacket('*', 2, 2+i, i > 0))
	}
	provider.Send(keyPacket('1', 6, 6, false)) // its end is lost
	phone.gets(provider, audio(1, 7))
	<-keyed
	n.advance(time.Second)
	n.KeepAlive(s.ID)
	equal(t, "keys", fmt.Sprint(n.Changes()[0].Keys), "[{1 42 100ms false} {2 49 100ms false}]")
	for i := range 50 {
		n.accepts(provider, keyPacket('2', 8+i, 8+i, true))
	}
	n.advance(time.Second)
	equal(t, "keys that are kept", len(n.Changes()[0].Keys), session.MaxKeys)
}
