package wav

import (
	"math"
	"sync"

	"bellwether/media/codec/g711"
)

// The low-pass filter is a sinc in a Blackman window: flat to 3.3 kHz, and closed from 4 kHz.
const (
	cutoff    = 3650.0 / g711.Rate
	halfWidth = 32   // in samples of the output
	steps     = 2048 // of the kernel's table in one sample of the output
)

var kernel = sync.OnceValue(func() []float32 {
	k := make([]float32, halfWidth*steps+2)
	k[0] = 2 * cutoff
	for i := 1; i < halfWidth*steps; i++ {
		x := math.Pi * float64(i) / steps
		k[i] = float32(math.Sin(2*cutoff*x) / x * (0.42 + 0.5*math.Cos(x/halfWidth) + 0.08*math.Cos(2*x/halfWidth)))
	}
	return k
})

// Resample converts from a rate of at least 8 kHz to 8 kHz.
func Resample(in []float32, rate int) []int16 {
	out := make([]int16, int64(len(in))*g711.Rate/int64(rate))
	if rate == g711.Rate {
		for i, s := range in {
			out[i] = clip(float64(s))
		}
		return out
	}
	k, ratio := kernel(), float64(rate)/g711.Rate
	step := steps / ratio
	for i := range out {
		centre := float64(i) * ratio
		first, last := max(0, int(math.Ceil(centre-halfWidth*ratio))), min(len(in)-1, int(centre+halfWidth*ratio))
		var sum float32
		for j := first; j <= last; j++ {
			sum += in[j] * k[int(math.Abs(float64(j)-centre)*step+0.5)]
		}
		out[i] = clip(float64(sum) / ratio)
	}
	return out
}

func clip(x float64) int16 { return int16(max(math.MinInt16, min(math.MaxInt16, math.Round(x)))) }
