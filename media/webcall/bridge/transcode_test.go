package bridge

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/offer"
	"bellwether/media/stream"
)

const (
	onlyG722 = "9 101|a=rtpmap:101 telephone-event/8000"
	onlyOpus = "111 96|a=rtpmap:111 opus/48000/2|a=rtpmap:96 telephone-event/48000"
	narrow   = "audio sendrecv 0=PCMU 8=PCMA 101=te/8000"
	wide     = "audio sendrecv 0=PCMU 8=PCMA 9=G722 111=opus 101=te/8000 96=te/48000"
)

// framesCall is a call in frame mode that can transcode.
type framesCall struct {
	*call
	sent uint16 // frames of each side
}

func newFramesCall(t *testing.T, budget *codec.Budget) *framesCall {
	c := newCall(t)
	config := c.config
	config.Transcoder = NewTranscoder(budget, config.Log)
	t.Cleanup(config.Transcoder.Close)
	c.Bridge = New(config)
	c.setPage(Page{Audio: true})
	c.Talk()
	return &framesCall{call: c}
}

// reach has a phone answer an offer.
func (c *framesCall) reach(p *phone, o *offer.Session, answer string) {
	c.t.Helper()
	p.rtp[audio].to = netip.AddrPortFrom(o.Media[0].Addr, o.Media[0].Port)
	must(c.t, c.SetAnswer(p.sdp(answer), Source{}))
}

// talks sends a tone each way.
func (c *framesCall) talks(p *phone, name string) {
	c.t.Helper()
	equal(c.t, "offer due", c.NeedsOffer(), false)
	format, _ := offer.Lookup(name)
	encoder, _ := codec.NewEncoder(name, codec.Narrowband)
	decoder, _ := codec.NewDecoder(name, codec.Narrowband)
	visitor, agent, pcm := tone.NewGenerator(440, 8000), tone.NewGenerator(1000, 8000), make([]int16, frameSize)
	const count = 40 // a decoder needs some to follow a new encoder
	step := uint32(codec.FrameSamples(int(format.Rate)))
	for range count {
		c.sent++
		visitor.Fill(pcm)
		must(c.t, c.WriteFrame(0, uint32(c.sent)*frameSize, g711.PCMU.Encode(nil, pcm)))
		agent.Fill(pcm)
		payload, err := encoder.Encode(nil, pcm)
		must(c.t, err)
		send(p.rtp[audio], 2, format.PT, c.sent, (uint32(c.sent)-5)*step, payload...) // the timestamp wraps
	}
	var atPhone, atPage []int16
	var last packet
	for i := range count {
		got := receive(c.t, p.rtp[audio])
		equal(c.t, "payload type", got.PayloadType, format.PT)
		if i > 0 && !got.Marker {
			equal(c.t, "sequence number", got.SequenceNumber, last.seq+1)
			equal(c.t, "timestamp", got.Timestamp, last.ts+step)
		}
		last = packet{seq: got.SequenceNumber, ts: got.Timestamp}
		var err error
		atPhone, err = decoder.Decode(atPhone, got.Payload)
		must(c.t, err)
		atPage = g711.PCMU.Decode(atPage, next(c.t, c.heard))
	}
	for hz, heard := range map[float64][]int16{440: atPhone, 1000: atPage} {
		if d, ok := tone.Detect(heard[len(heard)-tone.Block:], []float64{440, 1000}); !ok || d.Hz != hz || d.SNR < 12 {
			c.t.Fatalf("%s: heard %+v, want %v Hz", name, d, hz)
		}
	}
}

func TestFramesAreTranscodedForAPeerWithoutG711(t *testing.T) {
	for _, tc := range []struct {
		name, sdp string
		events    uint8
		rate      uint32
	}{{offer.G722, onlyG722, 101, 8000}, {offer.Opus, onlyOpus, 96, 48000}} {
		c, p := newFramesCall(t, nil), newPhone(t)
		first := c.offer()
		equal(t, "first offer", outline(first), narrow)
		second := c.Widen(first.Marshal())
		equal(t, "second offer", outline(parse(t, second)), wide)
		equal(t, "third offer", string(c.Widen(second)), "")
		c.Detach()
		c.reach(p, first, tc.sdp)
		c.talks(p, tc.name)

		key := stream.EventPayload('5', minEvent, tc.rate, true)
		c.sent++
		send(p.rtp[audio], 2, tc.events, c.sent, 0, key[:]...)
		equal(t, "the agent's key", next(t, c.digits), event{'5', 40 * time.Millisecond})
		c.SendDTMF('5', minEvent)
		receive(t, p.rtp[audio])
		for range endPackets {
			got := receive(t, p.rtp[audio])
			equal(t, "type of the visitor's key", got.PayloadType, tc.events)
			equal(t, "the visitor's key", string(got.Payload), string(key[:]))
		}

		c.answer(p.sdp(tc.sdp + "|a=sendonly"))
		equal(t, "hold", c.Quality().Hold, true)
		must(t, c.WriteFrame(0, 0, make([]byte, frameSize))) // talks would get it
		c.answer(p.sdp(tc.sdp))
		c.talks(p, tc.name)

		c.Close()
		config := c.config
		config.Transcoder = newFramesCall(t, &codec.Budget{}).config.Transcoder // a successor that is full
		var err error
		c.Bridge, err = Restore(config, c.State())
		must(t, err)
		c.reach(p, c.offer(), tc.sdp)
		c.setPage(Page{Audio: true})
		c.talks(p, tc.name)
	}
}

func TestTranscodingFollowsTransfers(t *testing.T) {
	c := newFramesCall(t, nil)
	p := c.dial("0")
	for _, to := range [][2]string{{onlyOpus, offer.Opus}, {onlyG722, offer.G722}, {"9 8", offer.PCMA}, {onlyG722, offer.G722}} {
		c.answer(p.sdp(to[0]))
		c.talks(p, to[1])
	}
	c.talks(c.dial(onlyOpus), offer.Opus)
	c.talks(c.dial("0"), offer.PCMU)
	equal(t, "offer", outline(c.offer()), narrow)
}

func TestAPageThatFallsBackIsTranscodedOnlyWithoutG711(t *testing.T) {
	for _, tc := range []struct{ first, offer, second, codec string }{
		{"9 0", narrow, "0", offer.PCMU}, {"9", wide, "0", offer.PCMU}, {"9", wide, "9", offer.G722}, {onlyOpus, wide, onlyOpus, offer.Opus},
	} {
		c := newFramesCall(t, nil)
		c.setPage(c.browser(false))
		p := c.dial(tc.first)
		equal(t, "reoffer", c.setPage(Page{Audio: true}), true)
		again := c.offer()
		equal(t, "offer", outline(again), tc.offer)
		c.reach(p, again, tc.second)
		c.talks(p, tc.codec)
	}
}

func TestTranscodingIsAdmittedByCPU(t *testing.T) {
	for name, end := range map[string]func(*framesCall, *phone){
		"the end": func(c *framesCall, _ *phone) { c.Close() },
		"G.711":   func(c *framesCall, p *phone) { c.answer(p.sdp("0")) },
		"WebRTC":  func(c *framesCall, _ *phone) { c.setPage(c.browser(false)) },
	} {
		budget := &codec.Budget{Limit: codec.Cost(offer.Opus)}
		first, second, p := newFramesCall(t, budget), newFramesCall(t, budget), newPhone(t)
		ringing := first.Widen(first.offer().Marshal())
		first.Detach()
		equal(t, "offer while the other rings", string(second.Widen(second.offer().Marshal())), "")
		first.reach(p, parse(t, ringing), onlyOpus)
		_, err := second.Answer(p.sdp(onlyG722), Source{})
		equal(t, "refused", errors.Is(err, ErrNotAcceptable), true)
		end(first, p)
		equal(t, "offer after "+name, outline(parse(t, second.Widen(second.offer().Marshal()))), wide)
	}
}
