package relay

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"bellwether/media/codec/g722"
	"bellwether/media/codec/tone"
	"bellwether/media/relay/session"
)

func TestSilenceInWidebandCodecsDoesNotStopTheMusic(t *testing.T) {
	inG722 := func(level int16) string {
		pcm := make([]int16, 320)
		tone.NewGenerator(500, 8000).Fill(pcm)
		for i := range pcm {
			pcm[i] *= level
		}
		return hex.EncodeToString(new(g722.Encoder).Encode(nil, pcm))
	}
	opus := session.Format{PT: 96, Name: "opus", Rate: 48000}
	for name, tt := range map[string]struct {
		format         session.Format
		silence, sound string // of Opus, the beginnings of packets from libopus
	}{
		"G.722":       {session.Format{PT: 9, Name: "G722", Rate: 8000}, inG722(0), inG722(1)},
		"SILK":        {opus, "7807c979c8c957c0a21223faef67", "48b4739078b797ed333025855d8a"},
		"padded SILK": {opus, "4b411406e379c8c957c000000000", "4b01ada3799e5120fe8f180eba5c"},
		"CELT":        {opus, "f8fffe0000000000000000000000", "f8bff44f98d583f0736fa77088d7"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newPlayingNode(t)
			s, st, a, holder := newSession(t)
			held := &listener{peer: a, t: t}
			st.ClockRate, st.Core.Splice, st.Access.Play = tt.format.Rate, true, music
			st.Access.Play.Format = tt.format
			must(t, n.Put(s))
			packet := func(seq int, payload string) []byte {
				b, err := hex.AppendDecode(audio(1, seq)[:headerSize], []byte(payload))
				must(t, err)
				b[1] = tt.format.PT
				return b
			}
			n.play(yieldStep - frameTime)
			for i := range 30 {
				n.play(frameTime)
				n.accepts(holder, packet(i, tt.silence))
			}
			held.hears(musicHz, 30)
			held.gets(holder, packet(30, tt.sound))
		})
	}
}

func TestMusicInADirectCallHasAnSSRCOfItsOwn(t *testing.T) {
	n := newPlayingNode(t)
	s, st, a, holder := newSession(t)
	held := &listener{peer: a, t: t}
	st.Core.Splice, st.Core.NewSSRC, st.Access.Play = true, true, music
	must(t, n.Put(s))
	held.gets(holder, audio(2, 0))
	n.play(time.Second)
	if held.hears(musicHz, 30); held.last.SSRC == 2 {
		t.Error("the music has used up sequence numbers of the holder's stream")
	}
}

func TestSilenceOfARunningG722EncoderIsNotAudible(t *testing.T) {
	var s side
	var encoder g722.Encoder
	pcm := make([]int16, 320)
	tone.NewGenerator(500, 8000).Fill(pcm)
	encoder.Encode(nil, pcm) // before the hold
	for i := range 50 {
		packet := encoder.Encode(audio(1, i)[:headerSize], make([]int16, 320))
		packet[1] = g722PT
		equal(t, "audible", s.isAudible(packet), false)
	}
}

func FuzzOpusActivity(f *testing.F) {
	f.Add([]byte{0x4b, 0xc3, 255, 1, 252, 1, 3, 0x80, 0})
	f.Fuzz(func(_ *testing.T, payload []byte) { isActiveOpus(payload) })
}

func FuzzAudible(f *testing.F) {
	for _, pt := range []byte{0, g722PT, firstDynamicPT} {
		for _, size := range []int{0, 1, maxJudged, maxJudged + 1} {
			f.Add(byte(0x80), pt, bytes.Repeat([]byte{0x84}, size))
		}
	}
	f.Fuzz(func(_ *testing.T, flags, pt byte, payload []byte) {
		var s side
		s.Play.Format.Name = "opus"
		packet := append(audio(1, 0)[:headerSize], payload...)
		packet[0], packet[1] = flags, pt
		for end := len(packet); end >= max(headerSize, len(packet)-8); end-- { // the decoder keeps its state
			s.isAudible(packet[:end])
		}
	})
}
