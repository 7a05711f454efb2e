package sound

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g722"
	"bellwether/media/codec/wav"
)

const (
	maxMusic = 120 * rate // samples
	maxFile  = 8 << 20    // bytes
)

func (l *Library) music() []int16 {
	entries, _ := os.ReadDir(l.dir) // the recordings are optional
	for _, e := range entries {
		name := filepath.Join(l.dir, e.Name())
		if kind := filepath.Ext(name); kind != ".g722" && kind != ".wav" {
			continue
		}
		pcm, err := readRecording(name)
		if err == nil {
			fade(pcm, rate/2)
			return pcm
		}
		l.log.Warn("skip a file of music on hold", "file", name, "err", err)
	}
	return tune()
}

func readRecording(name string) ([]int16, error) {
	if info, err := os.Stat(name); err == nil && (!info.Mode().IsRegular() || info.Size() > maxFile) {
		return nil, errors.New("it is not a regular file of at most 8 MB")
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var pcm []int16
	if filepath.Ext(name) == ".g722" {
		pcm = new(g722.Decoder).Decode(nil, data[:min(len(data), maxMusic/2)])
	} else if pcm, err = wav.Decode(data, 10*time.Minute); err != nil {
		return nil, err
	} else {
		pcm = new(codec.Resampler).Convert(nil, pcm[:min(len(pcm), maxMusic/2)], codec.Narrowband, rate)
	}
	if len(pcm) < rate {
		return nil, errors.New("it is shorter than a second")
	}
	return pcm, nil
}

// tune returns slow broken chords, as of a music box. The last notes ring on into the first.
func tune() []int16 {
	const beat = rate * 2 / 5
	chords := [][4]int{ // MIDI notes, within the band of a telephone
		{65, 69, 72, 77}, {64, 67, 72, 76}, {62, 69, 74, 77}, {64, 69, 72, 76},
		{65, 70, 74, 77}, {65, 69, 72, 81}, {67, 70, 74, 79}, {64, 67, 72, 79},
	}
	pattern := []int{0, 1, 2, 3, 2, 1}
	pcm := make([]int16, len(chords)*len(pattern)*beat)
	for i := range len(pcm) / beat {
		for n, v := range note(chords[i/len(pattern)][pattern[i%len(pattern)]]) {
			pcm[(i*beat+n)%len(pcm)] += v
		}
	}
	return pcm
}

func note(midi int) []int16 {
	const decay = 1 - 3.0/rate
	pcm, step, level := make([]int16, rate*3/2), 2*math.Pi*440*math.Exp2(float64(midi-69)/12)/rate, 1.0
	for n := range pcm {
		sin, cos := math.Sincos(step * float64(n))
		pcm[n], level = int16(2500*level*sin*(1+level*cos/2)), level*decay // the octave dies away first
	}
	fade(pcm, rate/100)
	return pcm
}
