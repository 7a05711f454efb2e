package sound

import (
	"math"
	"slices"
	"strings"
)

// ringingTone is what callers hear in some countries.
type ringingTone struct {
	countries string
	hz        []float64
	cadence   []int // on, off, on, ... in milliseconds
}

// ringingTones begins with that of most of Europe, which is the default.
var ringingTones = []ringingTone{
	{"", []float64{425}, []int{1000, 4000}},
	{"US CA", []float64{440, 480}, []int{2000, 4000}},
	{"GB IE NZ", []float64{400, 450}, []int{400, 200, 400, 2000}},
	{"AU IN SG ZA", []float64{400, 425}, []int{400, 200, 400, 2000}},
	{"FR", []float64{440}, []int{1500, 3500}},
	{"ES", []float64{425}, []int{1500, 3000}},
	{"BE", []float64{425}, []int{1000, 3000}},
	{"AT PT SE", []float64{425}, []int{1000, 5000}},
	{"CN", []float64{450}, []int{1000, 4000}},
	{"JP", []float64{400}, []int{1000, 2000}},
}

func ringback(country string) (pcm []int16) {
	const amplitude = 3500
	t := ringingTones[max(0, slices.IndexFunc(ringingTones, func(t ringingTone) bool { return slices.Contains(strings.Fields(t.countries), country) }))]
	for i, ms := range t.cadence {
		part := make([]int16, ms*rate/1000)
		for n := 0; i%2 == 0 && n < len(part); n++ {
			for _, hz := range t.hz {
				part[n] += int16(amplitude * math.Sin(2*math.Pi*hz*float64(n)/rate))
			}
		}
		fade(part, rate/200)
		pcm = append(pcm, part...)
	}
	return pcm
}
