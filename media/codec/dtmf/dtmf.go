// Package dtmf finds the keys of a phone as tones in 8 kHz linear PCM.
//
// It accepts tones and pauses of 40 ms, frequencies that are 1.5 % off, and 6 dB between the two
// tones. It rejects tones of 20 ms, and frequencies that are 3.5 % off. Speech is told from a key
// by the power outside the two tones, so a key that is pressed during loud speech is missed. The
// keys A to D are not detected.
package dtmf

import (
	"math"
	"math/cmplx"
)

// The audio is examined after each hop, in a window of two hops.
const (
	rate   = 8000
	hop    = 50 // samples
	window = 2 * hop

	minHits      = 4     // windows in a row that make a key
	minMisses    = 5     // and that end it
	minAmplitude = 250   // of each tone, about 42 dB below full scale
	minPurity    = 0.7   // the share of the two tones in the power
	maxTwist     = 10    // the ratio of their powers
	maxDeviation = 0.025 // of each frequency
)

const (
	keys          = "123456789*0#"
	rows, columns = 4, 3
)

// filter is the Goertzel filter of one frequency.
type filter struct {
	omega         float64    // radians a sample
	step, advance complex128 // the rotation in a sample and in a hop
}

var filters = func() (f [rows + columns]filter) {
	for i, hz := range [...]float64{697, 770, 852, 941, 1209, 1336, 1477} {
		omega := 2 * math.Pi * hz / rate
		f[i] = filter{omega, cmplx.Rect(1, omega), cmplx.Rect(1, omega*hop)}
	}
	return f
}()

type spectrum [len(filters)]complex128

// Detector listens to one stream. The zero value is ready.
type Detector struct {
	samples [hop]float64
	filled  int

	lastHop    spectrum
	lastEnergy float64
	windows    [minHits]spectrum // the latest first

	candidate, held byte
	hits, misses    int
}

// Detect takes the next samples, and returns the keys that begin in them.
func (d *Detector) Detect(pcm []int16) (pressed []byte) {
	for _, sample := range pcm {
		d.samples[d.filled] = float64(sample)
		if d.filled = (d.filled + 1) % hop; d.filled == 0 && d.examine() {
			pressed = append(pressed, d.held)
		}
	}
	return pressed
}

// Held returns the key that still sounds, or 0.
func (d *Detector) Held() byte { return d.held }

// examine reports whether a key begins with this hop.
func (d *Detector) examine() bool {
	energy := d.transform()
	row, low := strongest(d.windows[0][:rows])
	column, high := strongest(d.windows[0][rows:])
	var key byte
	if weaker := min(low, high); weaker >= minAmplitude*minAmplitude*window/2 && max(low, high) <= maxTwist*weaker && low+high >= minPurity*energy {
		key = keys[row*columns+column]
	}
	if key != d.candidate {
		d.candidate, d.hits = key, 0
	}
	d.hits++
	if key == d.held {
		d.misses = 0
	} else if d.misses++; d.misses >= minMisses {
		d.held = 0
	}
	if key == 0 || key == d.held || d.hits < minHits || !d.inTune(row) || !d.inTune(rows+column) {
		return false
	}
	d.held, d.misses = key, 0
	return true
}

// transform adds the window that ends with this hop, and returns its energy.
func (d *Detector) transform() float64 {
	var s1, s2 [len(filters)]float64
	var energy float64
	for _, x := range &d.samples {
		energy += x * x
		for i := range filters {
			s1[i], s2[i] = x+2*real(filters[i].step)*s1[i]-s2[i], s1[i]
		}
	}
	copy(d.windows[1:], d.windows[:])
	for i, f := range &filters {
		bin := complex(s1[i], 0)*f.step - complex(s2[i], 0)
		d.windows[0][i], d.lastHop[i] = d.lastHop[i]*f.advance+bin, bin
	}
	energy, d.lastEnergy = energy+d.lastEnergy, energy
	return energy
}

// inTune measures a tone's frequency by the drift of its phase, which is finer than a window resolves.
func (d *Detector) inTune(tone int) bool {
	f, drift := filters[tone], 0.0
	for i := range minHits - 1 {
		drift += cmplx.Phase(d.windows[i][tone] * cmplx.Conj(d.windows[i+1][tone]*f.advance))
	}
	return math.Abs(drift) <= maxDeviation*f.omega*hop*(minHits-1)
}

func strongest(bins []complex128) (index int, energy float64) {
	for i, bin := range bins {
		if e := (real(bin)*real(bin) + imag(bin)*imag(bin)) * 2 / window; e > energy {
			index, energy = i, e
		}
	}
	return index, energy
}
