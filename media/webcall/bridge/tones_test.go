package bridge

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"bellwether/media/codec/dtmf"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
)

// keyTones returns 200 ms of two tones, after a pause that ends inside a block.
func keyTones(low, high, amplitude float64) []int16 {
	pcm := make([]int16, 1600+50)
	for i := range 1600 {
		phase := 2 * math.Pi * float64(i) / 8000
		pcm[50+i] = int16(amplitude * (math.Sin(low*phase) + math.Sin(high*phase)))
	}
	return pcm
}

func TestTheTonesOfStarAndHashAreSilenced(t *testing.T) {
	for codec, law := range map[string]g711.Law{offer.PCMU: g711.PCMU, offer.PCMA: g711.PCMA} {
		for _, size := range []int{1, 7, 160, 1200} {
			filtered := func(pcm []int16) []byte {
				var g toneGuard
				payload := law.Encode(nil, pcm)
				for packet := range slices.Chunk(payload, size) {
					g.filter(codec, packet)
				}
				return payload
			}
			for _, column := range []float64{1209, 1477} {
				for _, detuned := range []float64{0.98, 1, 1.02} {
					for _, amplitude := range []float64{100, 12000} {
						loud := slices.DeleteFunc(law.Decode(nil, filtered(keyTones(941*detuned, column*detuned, amplitude))), func(s int16) bool { return -8 <= s && s <= 8 })
						if len(loud) >= 2*toneBlock {
							t.Errorf("%s in packets of %d: %d samples of %.0f Hz at %.0f pass", codec, size, len(loud), column*detuned, amplitude)
						}
					}
				}
			}
			for _, other := range [][2]float64{{941, 1336}, {697, 1209}, {852, 1477}, {1000, 1000}, {1200, 1200}} {
				if pcm := keyTones(other[0], other[1], 8000); !bytes.Equal(filtered(pcm), law.Encode(nil, pcm)) {
					t.Errorf("%s in packets of %d: %v Hz are changed", codec, size, other)
				}
			}
		}
	}
}

func TestAPeerThatListensForTonesHearsNoStar(t *testing.T) {
	c := newCall(t)
	c.setPage(Page{Audio: true})
	s := c.dial("8").rtp[audio]
	c.Talk()
	var detector dtmf.Detector
	var heard []byte
	ts := uint32(0)
	for frame := range slices.Chunk(g711.PCMU.Encode(nil, slices.Concat(keyTones(941, 1209, 8000), keyTones(697, 1336, 8000))), frameSize) {
		must(t, c.WriteFrame(0, ts, frame))
		ts += uint32(len(frame))
		heard = append(heard, detector.Detect(g711.PCMA.Decode(nil, receive(t, s).Payload))...)
	}
	equal(t, "keys", string(heard), "2")
}

func TestEventsInThePagesRTPAreDropped(t *testing.T) {
	c := newCall(t)
	page := c.connectPage(false, gcm)
	s := c.dial(pcmuWithEvents).rtp[audio]
	c.Talk()
	for i, pt := range []uint8{126, 101} { // the page's payload type, and the peer's
		send(page, 1, pt, uint16(i), 0, 10, 0x8a, 3, 32)
	}
	send(page, 1, 0, 2, 160, 7)
	got := receive(t, s)
	equal(t, "the first packet", [2]byte{got.PayloadType, got.Payload[0]}, [2]byte{0, 7})
}
