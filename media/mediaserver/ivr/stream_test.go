package ivr

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/stream"
)

func TestClipsAreSentWithoutAGapInTheAgreedLaw(t *testing.T) {
	withPhone(t, func(p *phone) {
		clip := Audio(toneIn(g711.PCMU, 500*time.Millisecond))
		p.invite(func(c Call) { c.Say(clip, clip) }, description("8"))
		p.ack("")
		packets, _ := p.listen(time.Minute)
		var pcm []int16
		for i, packet := range packets {
			pcm = g711.PCMA.Decode(pcm, packet.Payload)
			if packet.SequenceNumber-packets[0].SequenceNumber != uint16(i) || packet.Timestamp-packets[0].Timestamp != uint32(160*i) {
				t.Fatalf("packet %d is %v", i, packet.Header)
			}
		}
		if d, _ := tone.Detect(pcm, []float64{440}); len(packets) != leadIn+50 || d.SNR < 25 {
			t.Errorf("%d packets, %+v", len(packets), d)
		}
	})
}

func TestARecordingIsOrderedAndKeepsItsTiming(t *testing.T) {
	withPhone(t, func(p *phone) {
		recorded := make(chan []byte, 1)
		p.connect(func(c Call) { recorded <- c.Record(time.Minute) })
		frames := slices.Collect(slices.Chunk(toneIn(g711.PCMU, 3*time.Second), frameSamples))
		for i := range frames {
			time.Sleep(frameTime)
			n, h := i, rtp.Header{SSRC: 1, Timestamp: 0xffffff00}
			switch {
			case i == 10 || i == 11: // swapped
				n = 21 - i
			case i >= 30 && i < 60: // lost
				continue
			case i >= 120: // another source
				h = rtp.Header{SSRC: 2}
			case i >= 90: // a jump
				h.Timestamp = 1 << 30
			}
			h.Timestamp += uint32(n * frameSamples)
			p.rtp(phoneAddr, h, frames[n])
			p.rtp(phoneAddr, h, frames[n])
		}
		p.send("BYE", "")
		for i := 30; i < 60; i++ {
			frames[i] = bytes.Repeat([]byte{0xff}, frameSamples)
		}
		got, want := g711.PCMU.Decode(nil, <-recorded), g711.PCMU.Decode(nil, slices.Concat(frames...))
		if !slices.Equal(got, want) {
			t.Errorf("the recording of %d samples differs from the %d that were sent", len(got), len(want))
		}
	})
}

func TestEachKeyCountsOnce(t *testing.T) {
	event := func(p *phone, code byte, timestamp uint32, packets string) {
		for _, kind := range packets { // marked, further, end
			flags := map[rune]byte{'e': 0x80}[kind]
			p.rtp(phoneAddr, rtp.Header{PayloadType: 96, Timestamp: timestamp, Marker: kind == 'm'}, []byte{code, flags, 0, 160})
		}
	}
	info := func(p *phone, kind, body string) {
		p.has(p.send("INFO", body, "Content-Type: application/"+kind), "200 OK")
	}
	for name, tt := range map[string]struct {
		press func(*phone)
		want  string
	}{
		"the same key twice":    {func(p *phone) { event(p, 1, 0, "mffeee"); event(p, 1, 800, "mffeee") }, "11"},
		"lost starts and ends":  {func(p *phone) { event(p, 10, 0, "e"); event(p, 2, 800, "mf"); event(p, 2, 1600, "f") }, "*22"},
		"a late end":            {func(p *phone) { event(p, 1, 0, "me"); event(p, 2, 800, "m"); event(p, 1, 0, "e") }, "12"},
		"one timestamp for all": {func(p *phone) { event(p, 1, 0, "me"); event(p, 2, 0, "me"); event(p, 1, 0, "mee") }, "121"},
		"a long event":          {func(p *phone) { event(p, 5, 0, "mf"); event(p, 5, 0xffff, "fe") }, "5"},
		"a flash is no key":     {func(p *phone) { event(p, 16, 0, "me") }, ""},
		"the last end packet has a later timestamp": {func(p *phone) {
			for i, code := range []byte{1, 0, 0, 2} {
				event(p, code, uint32(1600*i), "mffee")
				event(p, code, uint32(1600*i+160), "e")
			}
		}, "1002"},
		"a stranger's key": {func(p *phone) {
			p.rtp(netip.MustParseAddrPort("203.0.113.9:4000"), rtp.Header{PayloadType: 96, Marker: true}, []byte{7, 0, 0, 160})
			event(p, 1, 800, "me")
		}, "1"},
		"INFO": {func(p *phone) {
			info(p, "dtmf-relay", "Signal= 4\r\nDuration=160\r\n")
			info(p, "dtmf-relay", "Duration=160\nsignal=10")
			info(p, "dtmf", "*")
			p.has(p.send("INFO", "<x/>", "Content-Type: application/xml"), " 415 ")
		}, "4**"},
		"both ways at once": {func(p *phone) {
			for i := range uint32(2) {
				event(p, 3, 800*i, "me")
				info(p, "dtmf", "3")
			}
		}, "33"},
	} {
		withPhone(t, func(p *phone) {
			digits := make(chan string, 1)
			p.connect(func(c Call) { digits <- c.Digits(time.Second) })
			tt.press(p)
			if got := <-digits; got != tt.want {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
		})
	}
}

func TestLatching(t *testing.T) {
	const nat, rebound, stranger = "198.51.100.1:5000", "198.51.100.1:6000", "203.0.113.9:5000"
	const public, lan, nowhere = "198.51.100.1", "10.0.0.7", "invalid AddrPort"
	for name, tt := range map[string]struct{ signalling, named, sources, want string }{
		"a stranger's earlier packet takes nothing":     {public, lan, stranger + " " + nat, nat},
		"nor from a silent phone on the LAN":            {lan, lan, stranger, "10.0.0.7:4000"},
		"a public caller cannot name a private address": {public, lan, "10.0.0.7:4000", "198.51.100.1:4000"},
		"a NAT inside a private network":                {"10.1.0.1", lan, stranger + " 10.1.0.1:5000", "10.1.0.1:5000"},
		"another port serves":                           {public, public, nat, nat},
		"the signalled port wins":                       {public, public, nat + " 198.51.100.1:4000", "198.51.100.1:4000"},
		"a port in use is kept":                         {public, lan, nat + " " + rebound, nat},
		"a new mapping follows silence":                 {public, lan, nat + " pause " + stranger + " " + rebound, rebound},
		"loopback gets nothing":                         {lan, "127.0.0.1", "", nowhere},
		"nor does a link-local address":                 {lan, "169.254.0.9", "", nowhere},
		"nor the server's machine":                      {public, "192.0.2.1", "", nowhere},
		"unless the phone runs there":                   {"192.0.2.1", "192.0.2.1", "", "192.0.2.1:4000"},
	} {
		withPhone(t, func(p *phone) {
			p.source = netip.MustParseAddr(tt.signalling)
			p.invite(wait, strings.ReplaceAll(description("0"), lan, tt.named))
			p.ack("")
			for source := range strings.FieldsSeq(tt.sources) {
				if source == "pause" {
					time.Sleep(stream.RebindTimeout)
				} else {
					p.rtp(netip.MustParseAddrPort(source), rtp.Header{}, make([]byte, frameSamples))
				}
			}
			if _, to := p.listen(time.Second); to.String() != tt.want {
				t.Errorf("%s: audio goes to %s, want %s", name, to, tt.want)
			}
		})
	}
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte("\x80\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01abc"), []byte("\x80\x60\x00\x01\x7f\x00\x00\x00\x00\x00\x00\x01\x01\x80\x00\x00"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s := newRTPSession(stream.Destinations{})
		s.configure(media{remote: phoneAddr, audio: ownCodecs[0], events: []uint8{96}, sends: true}, netip.Addr{})
		s.Listen(true)
		s.receive(first, phoneAddr)
		s.receive(second, phoneAddr)
		if audio, _ := s.heard(); len(audio) > maxUnread {
			t.Errorf("%d samples", len(audio))
		}
	})
}
