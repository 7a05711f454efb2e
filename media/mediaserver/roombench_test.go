package mediaserver

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/offer"
)

func payloadsOf(name string, pcm []int16) (payloads [][]byte) {
	e := must(codec.NewEncoder(name, codec.Narrowband))
	for frame := range slices.Chunk(pcm, codec.FrameSamples(codec.Narrowband)) {
		payloads = append(payloads, must(e.Encode(nil, frame)))
	}
	return payloads
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkRoomOf50 runs a server in real time over loopback. Three members speak, and the others
// send faint noise. The CPU time is that of the process, so it includes the phones' sockets.
func BenchmarkRoomOf50(b *testing.B) {
	const members, speakers, warmUp = 50, 3, 25
	speech, noise := g711.PCMU.Decode(nil, prompt.MessageMenu.Audio()[:4*g711.Rate]), make([]int16, 4*g711.Rate)
	for i := range noise {
		noise[i] = int16(40 * rand.NormFloat64())
	}
	for _, name := range []string{offer.PCMA, offer.G722, offer.Opus} {
		b.Run(name, func(b *testing.B) {
			v := newVenue(b, loopback.Addr())
			v.start()
			defer v.close()
			said := map[bool][][]byte{true: payloadsOf(name, speech), false: payloadsOf(name, noise)}
			opener := v.dialFrom(addrOf(phoneSocket(b)), openRoom, colleague, offer.PCMA) // hears the prompt in place of a member
			var phones []func()
			for i := range members {
				socket := phoneSocket(b)
				phones = append(phones, v.dialFrom(addrOf(socket), openRoom, colleague, name).exchanger(socket, said[i < speakers], 37*i))
			}
			opener.hangUp()
			frame := func() {
				for _, exchange := range phones {
					exchange()
				}
			}
			for range warmUp {
				frame()
			}
			before := cpuTime(b)
			for b.Loop() {
				frame()
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(codec.FrameTime)/float64(b.N), "cores")
		})
	}
}

func phoneSocket(b *testing.B) *net.UDPConn {
	socket := must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback)))
	b.Cleanup(func() { _ = socket.Close() })
	return socket
}

func addrOf(c *net.UDPConn) netip.AddrPort { return c.LocalAddr().(*net.UDPAddr).AddrPort() }

// exchanger returns what waits for a packet of the server, and sends the next of the payloads.
func (g *guest) exchanger(socket *net.UDPConn, payloads [][]byte, frame int) func() {
	if g.status != 200 {
		g.venue.t.Fatalf("%s got %d", g.dialog.CallID, g.status)
	}
	buffer := make([]byte, 1500)
	return func() {
		must(socket.Read(buffer))
		frame++
		h := rtp.Header{Version: 2, PayloadType: g.codec.PT, SequenceNumber: uint16(frame), Timestamp: uint32(frame) * (g.codec.Rate / 50)}
		must(socket.WriteToUDPAddrPort(append(buffer[:must(h.MarshalTo(buffer))], payloads[frame%len(payloads)]...), g.server))
	}
}
