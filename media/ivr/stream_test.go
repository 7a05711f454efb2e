package ivr

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/g711"
	"bellwether/media/tone"
	"bellwether/media/udp"
)

func TestClipsAreSentWithoutAGapInTheAgreedLaw(t *testing.T) {
	withPhone(t, func(p *phone) {
		clip := Audio(toneIn(g711.PCMU, 500*time.Millisecond))
		p.invite(func(c Call) { c.Say(clip, clip) }, sdp("8"))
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
		p.connect(func(c Call) { recorded <- c.Record(time.Minute, nil) })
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
	for name, tt := range map[string]struct{ signalled, sources, want string }{
		"a private address yields to the first source": {"10.0.0.7", nat + " " + stranger, nat},
		"a public address does not":                    {"198.51.100.7", stranger, "198.51.100.7:4000"},
		"but its port does":                            {"198.51.100.1", nat, nat},
		"the signalled address wins":                   {"10.0.0.7", stranger + " 10.0.0.7:4000 pause " + stranger, "10.0.0.7:4000"},
		"a port in use is kept":                        {"10.0.0.7", nat + " " + rebound, nat},
		"a new mapping follows silence":                {"10.0.0.7", nat + " pause " + stranger + " " + rebound, rebound},
		"loopback gets nothing":                        {"127.0.0.1", "", "invalid AddrPort"},
	} {
		withPhone(t, func(p *phone) {
			p.invite(wait, strings.ReplaceAll(sdp("0"), "10.0.0.7", tt.signalled))
			p.ack("")
			for source := range strings.FieldsSeq(tt.sources) {
				if source == "pause" {
					time.Sleep(relatchTimeout)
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

func TestPortsAreEvenAndWithinTheRange(t *testing.T) {
	loop, err := udp.NewLoop()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = loop.Close() }()
	ports := &Ports{Loop: loop, Addr: netip.MustParseAddr("127.77.20.5"), Low: 9001, High: 9005}
	var got []uint16
	for range 3 {
		if socket, err := ports.Listen(nil); err == nil {
			got = append(got, socket.Addr().Port())
		}
	}
	if !slices.Equal(got, []uint16{9002, 9004}) {
		t.Errorf("got the ports %v", got)
	}
}

func FuzzReceive(f *testing.F) {
	f.Add([]byte("\x80\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01abc"), []byte("\x80\x60\x00\x01\x7f\x00\x00\x00\x00\x00\x00\x01\x01\x80\x00\x00"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s := newStream()
		s.configure(media{remote: phoneAddr, audio: ownCodecs[0], events: []uint8{96}, sends: true})
		s.Listen(true)
		s.receive(first, phoneAddr)
		s.receive(second, phoneAddr)
		if n := len(s.Heard()); n > maxUnread {
			t.Errorf("%d samples", n)
		}
	})
}
