package ivr

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/offer"
)

const opusMaps = "a=rtpmap:101 opus/48000/2\r\na=rtpmap:97 telephone-event/48000"

// handset is a phone with one codec.
type handset struct {
	offer.Codec
	formats string
	event   uint8
	encoder codec.Encoder
	frames  uint32
}

var (
	onlyPCMU = handset{Codec: ownCodecs[0], formats: "0 96", event: 96}
	onlyG722 = handset{Codec: ownCodecs[2], formats: "9 96", event: 96}
	onlyOpus = handset{PT: 101, Name: offer.Opus, Rate: 48000, formats: "101 96 97", event: 97}
)

func (h *handset) sdp() string { return description(h.formats, opusMaps) }

// packets have numbers that wrap soon.
func (h *handset) packets(pcm []int16) (packets []rtp.Packet) {
	if h.encoder == nil {
		h.encoder, _ = codec.NewEncoder(h.Name, codec.Narrowband)
	}
	for frame := range slices.Chunk(pcm, frameSamples) {
		h.frames++
		payload, _ := h.encoder.Encode(nil, frame)
		n := h.frames - 20
		packets = append(packets, rtp.Packet{PayloadType: h.PT, SequenceNumber: uint16(n), Timestamp: n * (h.Rate / 50), Payload: payload})
	}
	return packets
}

func (p *phone) stream(packets []rtp.Packet) {
	for _, packet := range packets {
		time.Sleep(frameTime)
		p.rtp(phoneAddr, packet.Header, packet.Payload)
	}
}

func (p *phone) wantTone(what string, pcm []int16) {
	p.Helper()
	if d, _ := tone.Detect(pcm, []float64{440}); d.SNR < 15 {
		p.Errorf("%s: %+v in %d samples", what, d, len(pcm))
	}
}

func (p *phone) hearsTone(h handset) {
	p.Helper()
	packets, _ := p.listen(time.Second)
	d, _ := codec.NewDecoder(h.Name, codec.Narrowband)
	var pcm []int16
	for i, packet := range packets {
		if pcm, _ = d.Decode(pcm, packet.Payload); packet.PayloadType != h.PT || packet.Timestamp-packets[0].Timestamp != uint32(i)*h.Rate/50 {
			p.Fatalf("%s: packet %d is %v", h.Name, i, packet.Header)
		}
	}
	p.wantTone(h.Name, pcm[len(pcm)/2:])
}

func TestAPromptFollowsTheCodecThroughReinvitesAndFailovers(t *testing.T) {
	withPhone(t, func(p *phone) {
		say := func(c Call) { c.Say(Audio(toneIn(g711.PCMU, 5*time.Second))) }
		p.connect(say)
		for i, step := range []struct {
			handset
			answer, offer string
		}{{onlyOpus, "101 97", "101 0 8 97 102"}, {onlyG722, "9 96", "9 0 8 96"}} {
			p.has(p.send("INVITE", step.sdp()), "RTP/AVP "+step.answer+"\r\n")
			p.ack("")
			p.hearsTone(step.handset)
			p.failOver(say)
			for range i { // for the predecessor's re-INVITE
				p.has((<-p.requests).Message, "ACK ")
			}
			reinvite := <-p.requests
			p.has(reinvite.Message, "RTP/AVP "+step.offer+"\r\n")
			reinvite.reply(200, step.sdp())
			for range i + 1 {
				p.has((<-p.requests).Message, "ACK ")
			}
			p.hearsTone(step.handset)
		}
	})
}

func TestAMessageIsRecordedFromEveryCodec(t *testing.T) {
	for _, h := range []handset{onlyG722, onlyOpus} {
		withPhone(t, func(p *phone) {
			recorded := make(chan []byte, 1)
			p.invite(func(c Call) { recorded <- c.Record(time.Minute) }, h.sdp())
			p.ack("")
			packets := h.packets(g711.PCMU.Decode(nil, toneIn(g711.PCMU, time.Second)))
			d, _ := codec.NewDecoder(h.Name, codec.Narrowband)
			var want []int16
			for _, packet := range packets {
				want, _ = d.Decode(want, packet.Payload)
			}
			packets[10], packets[11] = packets[11], packets[10]
			p.stream(slices.Insert(packets, 30, packets[29]))
			p.rtp(phoneAddr, rtp.Header{PayloadType: h.event, Marker: true}, []byte{11, 0x80, 3, 0})
			if time.Sleep(time.Second); len(recorded) == 0 {
				t.Errorf("%s: # has not ended the recording", h.Name)
			}
			if p.wantTone(h.Name, want); !slices.Equal(<-recorded, g711.PCMU.Encode(nil, want)) {
				t.Errorf("%s: swapped and repeated packets have changed the recording", h.Name)
			}
		})
	}
}

func TestAfterALateOfferOpusComesWithTheServersPayloadType(t *testing.T) {
	withPhone(t, func(p *phone) {
		h, seconds := onlyOpus, make(chan float64, 1)
		p.invite(recordInto(seconds), "")
		p.ack(h.sdp())
		h.PT = 111
		packets := h.packets(g711.PCMU.Decode(nil, toneIn(g711.PCMU, time.Second)))
		packets[7].Payload = []byte{0xff, 0xff} // damaged
		p.stream(packets)
		if p.send("BYE", ""); <-seconds != 1 {
			t.Error("the second was not recorded")
		}
	})
}

func TestCostlyCodecsAreAdmittedByTheBudget(t *testing.T) {
	budget := &codec.Budget{Limit: codec.Cost(offer.Opus)}
	room := newNegotiation(serverAddr, func(media, netip.Addr) {})
	room.share.Budget, room.wideband = budget, true
	expect := func(formats, want string) {
		t.Helper()
		answer, err := room.Answer(ua.Description{SDP: []byte(description(formats, opusMaps)), Message: sipmsg.NewRequest("INVITE", "sip:a@b")})
		if err != nil {
			answer = []byte(err.Error())
		}
		if !strings.Contains(string(answer), want) {
			t.Errorf("%s got %s, want %s", formats, answer, want)
		}
	}
	withPhone(t, func(p *phone) {
		e, invite := p.endpoint(serverAddr.Addr()), p.request("INVITE", onlyOpus.sdp())
		e.Codecs = budget
		p.session = e.NewSession(Service{})
		p.inShard(func() { p.session.Answer(p, invite) })
		go p.session.Run(wait)
		p.has(<-p.responses, "200 OK")
		p.ack("")
		p.has(p.send("UPDATE", onlyOpus.sdp()), "200 OK")
		expect("101", "no CPU left for opus")
		expect("101 9 8", "RTP/AVP 8\r\n")
	})
	expect("101 8 9", "RTP/AVP 9\r\n")
	expect("101 96", "RTP/AVP 101 96\r\n")
}

func TestAFloodOfPacketsIsNotDecoded(t *testing.T) {
	h, decoded, now := onlyG722, 0, time.Now()
	in := inbound{rate: codec.Narrowband, hear: func(Sound) { decoded++ }}
	for _, packet := range h.packets(make([]int16, 400*frameSamples)) {
		in.receive(h.Codec, &packet, now)
	}
	if decoded < 100 || decoded > 200 {
		t.Errorf("%d packets were decoded at once", decoded)
	}
}

// keyTones has each key for some frames, and a pause of 60 ms.
func keyTones(keys string, frames int) (pcm []int16) {
	for _, key := range keys {
		i := strings.IndexRune("123456789*0#", key)
		for n := range frames * frameSamples {
			x := 2 * math.Pi * float64(n) / g711.Rate
			pcm = append(pcm, int16(5000*(math.Sin([]float64{697, 770, 852, 941}[i/3]*x)+math.Sin([]float64{1209, 1336, 1477}[i%3]*x))))
		}
		pcm = append(pcm, make([]int16, 3*frameSamples)...)
	}
	return pcm
}

func TestEachKeyInTheAudioCountsOnce(t *testing.T) {
	all := func(p *phone, h *handset) { p.stream(h.packets(keyTones("11234567890*", 5))) }
	event := func(p *phone, h *handset) {
		p.rtp(phoneAddr, rtp.Header{PayloadType: h.event, Marker: true, Timestamp: 160 * h.frames}, []byte{5, 0x80, 0, 160})
	}
	for name, tt := range map[string]struct {
		handset
		press func(*phone, *handset)
		want  string
	}{
		"G.711": {onlyPCMU, all, "11234567890*"},
		"G.722": {onlyG722, all, "11234567890*"},
		"Opus":  {onlyOpus, all, "11234567890*"},
		"packets are lost within a tone": {onlyPCMU, func(p *phone, h *handset) {
			p.stream(slices.Delete(h.packets(keyTones("5", 10)), 4, 6))
		}, "5"},
		"the pause is not sent": {onlyPCMU, func(p *phone, h *handset) {
			packets := slices.Delete(h.packets(keyTones("55", 5)), 5, 8)
			for i := range packets {
				packets[i].SequenceNumber = uint16(i)
			}
			p.stream(packets)
		}, "55"},
		"an event precedes each tone": {onlyPCMU, func(p *phone, h *handset) {
			for range 2 {
				event(p, h)
				p.stream(h.packets(keyTones("5", 5)))
			}
		}, "55"},
		"an event and an INFO follow each long tone": {onlyPCMU, func(p *phone, h *handset) {
			for range 2 {
				p.stream(h.packets(keyTones("5", 60)))
				event(p, h)
				p.send("INFO", "5", "Content-Type: application/dtmf")
			}
		}, "55"},
	} {
		withPhone(t, func(p *phone) {
			digits := make(chan string, 1)
			p.invite(func(c Call) { digits <- c.Digits(3 * time.Second) }, tt.sdp())
			p.ack("")
			tt.press(p, &tt.handset)
			if got := <-digits; got != tt.want {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
		})
	}
}
