package codec

import "math"

// halfTaps is the number of taps on each side of the filter's centre that are not zero.
const halfTaps = 16

// halfBand holds the odd taps of a sinc in a Blackman window, in units of 2^-15: flat to
// 3.4 kHz, and closed from 4.6 kHz. The centre is 1/2, and the other even taps are zero.
var halfBand = func() (taps [halfTaps]int64) {
	for i := range taps {
		x := math.Pi * float64(2*i+1) / 2
		window := 0.42 + 0.5*math.Cos(x/halfTaps) + 0.08*math.Cos(2*x/halfTaps)
		taps[i] = int64(math.Round(math.Sin(x) / x * window * (1 << 14)))
	}
	return taps
}()

// Resampler converts one stream between Narrowband and Wideband, and delays it by 2 ms. The zero
// value is ready. Whole files of any rate are for wav.Resample.
type Resampler struct{ window []int16 }

// Convert appends pcm, which has the rate from, to dst at the rate to.
func (r *Resampler) Convert(dst, pcm []int16, from, to int) []int16 {
	switch {
	case from < to:
		return r.up(dst, pcm)
	case from > to:
		return r.down(dst, pcm)
	}
	return append(dst, pcm...)
}

func (r *Resampler) up(dst, pcm []int16) []int16 {
	const span = 2 * halfTaps
	w := r.extend(pcm, span-1)
	for ; len(w) >= span; w = w[1:] {
		var sum int64
		for i, tap := range &halfBand {
			sum += tap * (int64(w[halfTaps-1-i]) + int64(w[halfTaps+i]))
		}
		dst = append(dst, w[halfTaps-1], Clip(int((sum+1<<13)>>14)))
	}
	r.window = append(r.window[:0], w...)
	return dst
}

func (r *Resampler) down(dst, pcm []int16) []int16 {
	const span, centre = 4 * halfTaps, 2 * halfTaps
	w := r.extend(pcm, span-2)
	for ; len(w) >= span; w = w[2:] {
		sum := int64(w[centre]) << 14
		for i, tap := range &halfBand {
			sum += tap * (int64(w[centre-1-2*i]) + int64(w[centre+1+2*i]))
		}
		dst = append(dst, Clip(int((sum+1<<14)>>15)))
	}
	r.window = append(r.window[:0], w...)
	return dst
}

// extend appends pcm to the window, which begins with lead samples of silence.
func (r *Resampler) extend(pcm []int16, lead int) []int16 {
	if r.window == nil {
		r.window = make([]int16, lead)
	}
	r.window = append(r.window, pcm...)
	return r.window
}

// Clip returns the sample that is nearest to v.
func Clip(v int) int16 { return int16(max(math.MinInt16, min(math.MaxInt16, v))) }
