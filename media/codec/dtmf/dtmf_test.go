package dtmf_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"bellwether/media/codec/dtmf"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/prompt"
)

func TestKeys(t *testing.T) {
	const twice = "112233445566778899**00##"
	for name, tt := range map[string]struct {
		on, off                           int // ms
		low, high, lowOff, highOff, noise float64
		want                              string
	}{
		"the shortest tones and pauses":   {40, 40, 5000, 5000, 0, 0, 0, twice},
		"a long key counts once":          {500, 40, 5000, 5000, 0, 0, 0, twice},
		"a dropout is no pause":           {60, 10, 5000, 5000, 0, 0, 0, "123456789*0#"},
		"quiet tones":                     {40, 40, 400, 400, 0, 0, 0, twice},
		"the low tone is louder":          {40, 40, 6000, 3000, 0, 0, 0, twice},
		"the high tone is louder":         {40, 40, 3000, 6000, 0, 0, 0, twice},
		"both are 1.5 % off":              {50, 40, 5000, 5000, 0.015, -0.015, 0, twice},
		"noise 15 dB below":               {40, 40, 5000, 5000, 0, 0, 890, twice},
		"20 ms are no key":                {20, 60, 5000, 5000, 0, 0, 0, ""},
		"a low tone 3.5 % off is no key":  {100, 40, 5000, 5000, 0.035, 0, 0, ""},
		"a high tone 3.5 % off is no key": {100, 40, 5000, 5000, 0, -0.035, 0, ""},
		"one tone is no key":              {100, 40, 9000, 0, 0, 0, 0, ""},
		"crosstalk is no key":             {100, 40, 100, 100, 0, 0, 0, ""},
	} {
		var pcm []int16
		random := rand.New(rand.NewPCG(1, 1))
		for i := range len(twice) {
			low, high := []float64{697, 770, 852, 941}[i/6]*(1+tt.lowOff), []float64{1209, 1336, 1477}[i/2%3]*(1+tt.highOff)
			for n := range 8 * tt.on {
				x := 2 * math.Pi * float64(n) / g711.Rate
				pcm = append(pcm, int16(tt.low*math.Sin(low*x)+tt.high*math.Sin(high*x)+tt.noise*random.NormFloat64()))
			}
			pcm = append(pcm, make([]int16, 8*tt.off)...)
		}
		if got := string(new(dtmf.Detector).Detect(pcm)); got != tt.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestSpeechPressesNoKey(t *testing.T) {
	for _, p := range prompt.All() {
		var speech []float32
		for _, sample := range g711.PCMU.Decode(nil, p.Audio()) {
			speech = append(speech, float32(sample))
		}
		for _, pitch := range []int{1, 2} {
			if got := new(dtmf.Detector).Detect(wav.Resample(speech, pitch*g711.Rate)); got != nil {
				t.Errorf("%v at %d times its pitch presses %q", p, pitch, got)
			}
		}
	}
}
