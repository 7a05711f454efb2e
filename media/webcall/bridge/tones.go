package bridge

import (
	"math"

	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

// A peer without telephone-event may listen for keys in the audio, where a page can play any. So
// G.711 for such a peer is silenced while it has the tones of * or #. The test is wider than
// a receiver's, and ends before one can accept a key; package dtmf would miss what a lax one takes.
const (
	toneBlock = 80   // samples that are judged together: 10 ms
	toneHold  = 3    // blocks that stay silent after the last one with a key
	minTone   = 30   // amplitude
	minShare  = 0.65 // of the two tones in the power
	maxTwist  = 16.0 // the ratio of their powers: 12 dB
)

// toneFilters has the Goertzel coefficients of the row and the two columns of those keys (ITU-T Q.23).
var toneFilters = func() (coefficients [3]float64) {
	for i, hz := range [...]float64{941, 1209, 1477} {
		coefficients[i] = 2 * math.Cos(2*math.Pi*hz/8000)
	}
	return coefficients
}()

// toneGuard follows the page's audio across packets, which may be of any size.
type toneGuard struct {
	s1, s2  [len(toneFilters)]float64
	energy  float64
	samples int // of this block
	hold    int
}

// filter silences a payload of a codec in place if it has, or closely follows, such a key.
func (g *toneGuard) filter(codec string, payload []byte) {
	law := g711.PCMU
	switch codec {
	case offer.PCMU:
	case offer.PCMA:
		law = g711.PCMA
	default:
		return
	}
	var pcm [frameSize]int16
	silent := g.hold > 0
	for rest := payload; len(rest) > 0; rest = rest[min(len(rest), frameSize):] {
		for _, sample := range law.Decode(pcm[:0], rest[:min(len(rest), frameSize)]) {
			g.add(float64(sample))
			silent = silent || g.hold > 0
		}
	}
	if silent {
		var octet [1]byte
		silence := law.Encode(octet[:0], []int16{0})[0]
		for i := range payload {
			payload[i] = silence
		}
	}
}

func (g *toneGuard) add(sample float64) {
	g.energy += sample * sample
	for i, coefficient := range toneFilters {
		g.s1[i], g.s2[i] = sample+coefficient*g.s1[i]-g.s2[i], g.s1[i]
	}
	g.samples++
	if g.samples < toneBlock {
		return
	}
	hold := max(g.hold-1, 0)
	if g.hasFeatureKey() {
		hold = toneHold
	}
	*g = toneGuard{hold: hold}
}

// hasFeatureKey judges a full block.
func (g *toneGuard) hasFeatureKey() bool {
	var power [len(toneFilters)]float64
	for i, coefficient := range toneFilters {
		power[i] = (g.s1[i]*g.s1[i] + g.s2[i]*g.s2[i] - coefficient*g.s1[i]*g.s2[i]) * 2 / toneBlock
	}
	row, column := power[0], max(power[1], power[2])
	weaker := min(row, column)
	return weaker >= minTone*minTone*toneBlock/2 && max(row, column) <= maxTwist*weaker && row+column >= minShare*g.energy
}
