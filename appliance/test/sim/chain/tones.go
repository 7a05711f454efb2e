package chain

import (
	"math"
	"slices"
)

const (
	// Rate is that of the audio, in samples a second.
	Rate = 8000
	// amplitude leaves room for the mix of a room.
	amplitude = 6000
	block     = Rate / 10
	// quiet is the highest RMS of silence.
	quiet = 60
)

// sources have a tone each.
func sources() []string {
	all := slices.Concat(Users, []string{SecondPhone}, Outside, []string{Menu})
	for _, user := range Users {
		all = append(all, MailboxPrefix+user)
	}
	return append(all, Visitors...)
}

// Hz returns the tone of a party, of the Menu's prompt, or of a mailbox's greeting. It is above
// the beep and the notes of the music, and has whole periods in a tenth of a second.
func Hz(source string) float64 { return 1130 + 110*float64(slices.Index(sources(), source)) }

// Tone returns so many samples of a source.
func Tone(source string, samples int) []int16 {
	pcm, step := make([]int16, samples), 2*math.Pi*Hz(source)/Rate
	for i := range pcm {
		pcm[i] = int16(amplitude * math.Sin(step*float64(i)))
	}
	return pcm
}

// Hear returns the sources whose tones fill at least half of a window of so many samples, of which
// pcm has arrived, and whether there is any sound.
func Hear(pcm []int16, window int) (tones []string, sound bool) {
	blocks := slices.Collect(slices.Chunk(pcm[:len(pcm)/block*block], block))
	for _, source := range sources() {
		loud := 0
		for _, b := range blocks {
			if level(b, Hz(source)) > amplitude/5 {
				loud++
			}
		}
		if 2*loud*block >= window {
			tones = append(tones, source)
		}
	}
	slices.Sort(tones)
	return tones, slices.ContainsFunc(blocks, func(b []int16) bool { return rms(b) > quiet })
}

// level returns the amplitude of a frequency, by Goertzel's algorithm.
func level(pcm []int16, hz float64) float64 {
	k := 2 * math.Cos(2*math.Pi*hz/Rate)
	var a, b float64
	for _, v := range pcm {
		a, b = float64(v)+k*a-b, a
	}
	return 2 * math.Sqrt(a*a+b*b-k*a*b) / float64(len(pcm))
}

func rms(pcm []int16) float64 {
	var sum float64
	for _, v := range pcm {
		sum += float64(v) * float64(v)
	}
	return math.Sqrt(sum / float64(len(pcm)))
}
