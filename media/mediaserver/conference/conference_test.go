package conference

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/ivr"
)

func TestGuessingIsBounded(t *testing.T) {
	var g guard
	room, now := Room{"70", "4711"}, time.Now()
	expect := func(what string, r Room, c Caller, want error) {
		t.Helper()
		if got := g.check(r, c, r.PIN, now); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	for range 100 {
		_ = g.check(room, Caller{"21", true}, "0000", now)
		_ = g.check(room, Caller{"22", false}, "0000", now)
	}
	expect("a subscriber who guesses", room, Caller{"21", true}, errLocked)
	expect("a stranger who guesses", room, Caller{"22", false}, errLocked)
	expect("another guest", room, Caller{Identity: "guest"}, nil)
	for i := range 1000 {
		_ = g.check(room, Caller{Identity: fmt.Sprint(i)}, "0000", now)
	}
	if len(g.wrong) > maxOutsideGuesses {
		t.Errorf("%d callers are remembered", len(g.wrong))
	}
	expect("a guest after guesses from many numbers", room, Caller{Identity: "guest"}, errLocked)
	expect("the subscriber whose number a stranger has stated", room, Caller{"22", true}, nil)
	expect("another room", Room{"71", "4711"}, Caller{"22", false}, nil)
	expect("a new PIN", Room{"70", "4712"}, Caller{"22", false}, nil)
	now = now.Add(guessWindow)
	expect("later", room, Caller{"22", false}, nil)
}

func TestTheJitterBuffer(t *testing.T) {
	const packets = 200
	from := func(first, delay int) func(int) int {
		return func(n int) int { return delay * min(1, n/first) }
	}
	for name, tt := range map[string]struct {
		delay, jump func(packet int) int // in frames
		lost        int
	}{
		"jitter of 40 ms loses nothing": {func(n int) int { return 2 * (n % 2) }, from(1, 0), 0},
		"the path gets slower":          {from(20, 9), from(1, 0), 0},
		"the delay of a stall is shed":  {func(n int) int { return from(20, max(0, 30-n))(n) }, from(1, 0), 10},
		"the timestamps jump ahead":     {from(1, 0), from(20, 5000), 2},
		"the timestamps jump back":      {from(1, 0), from(20, -5000), 2},
	} {
		var j jitterBuffer
		var played []int16
		for now := range packets + tt.delay(packets) + jitterDelay/frameSamples {
			for n := range packets {
				if n+tt.delay(n) == now {
					j.write(ivr.Sound{Timestamp: uint32((n - 9 + tt.jump(n)) * frameSamples), PCM: slices.Repeat([]int16{int16(n + 1)}, frameSamples)})
				}
			}
			var f frame
			if j.read(&f); f[0] != 0 {
				played = append(played, f[0])
			}
		}
		if !slices.IsSorted(played) || len(played) != packets-tt.lost || played[len(played)-1] != packets {
			t.Errorf("%s: got %v", name, played)
		}
	}
}

// fakeLeg is an ivr.Leg that decodes what it gets.
type fakeLeg struct {
	codec   string
	say     func(ivr.Sound)
	decoder codec.Decoder
	heard   []int16
}

func (l *fakeLeg) Bridge(hear func(ivr.Sound))   { l.say = hear }
func (l *fakeLeg) Codec() string                 { return l.codec }
func (l *fakeLeg) Send(_ string, payload []byte) { l.heard, _ = l.decoder.Decode(l.heard, payload) }

func TestAChangeBetweenListeningAndSpeakingDoesNotClick(t *testing.T) {
	const amplitude = 6000
	for _, name := range []string{"G722", "opus"} {
		x, legs := newMixer(), [3]fakeLeg{} // a speaker, a heckler and a listener
		for i := range legs {
			legs[i].codec = name
			legs[i].decoder, _ = codec.NewDecoder(name, codec.Wideband)
			x.add(&legs[i])
		}
		voice, pcm := tone.NewGenerator(215, amplitude), make([]int16, frameSamples)
		for n := range uint32(120) {
			voice.Fill(pcm)
			if legs[0].say(ivr.Sound{Timestamp: n * frameSamples, PCM: pcm}); n == 30 {
				legs[1].say(ivr.Sound{PCM: pcm})
			}
			x.step(false)
		}
		var peaks []int16
		for f := range slices.Chunk(legs[1].heard[20*frameSamples:], frameSamples) {
			peaks = append(peaks, slices.Max(f))
		}
		if slices.Max(peaks) > amplitude*3/2 || slices.Min(peaks) < amplitude/2 {
			t.Errorf("%s: the peaks of a steady tone are %v", name, peaks)
		}
	}
}
