//go:build !race

package relay

import (
	"encoding/binary"
	"os"
	"runtime"
	"strconv"
	"testing"

	"github.com/pion/rtcp"

	"bellwether/media/relay/session"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestForwardingDoesNotAllocate(t *testing.T) {
	for _, mode := range []string{"RTP", "chain", "WebRTC", "AES_CM_128_HMAC_SHA1_80", "AEAD_AES_128_GCM"} {
		n := newNode(t)
		s, stream, plain, b := newSession(t)
		var a peer = plain
		switch mode {
		case "RTP":
			must(t, n.Put(s))
		case "chain":
			a, b = chain(t, n)
		case "WebRTC":
			browser, w := withWebRTC(t, stream)
			a, w.RemoteUfrag, w.RemoteFingerprint = browser, browser.Ufrag, browser.Fingerprint
			must(t, n.Put(s))
			browser.Check(w.Ufrag, w.Pwd, true)
			handshake(n, &s, browser)
		default:
			a = withSDES(plain, &stream.Access, mode)
			must(t, n.Put(s))
		}
		packet, seq := audio(1, 0), uint16(0)
		equal(t, "allocations with "+mode, testing.AllocsPerRun(100, func() {
			seq++
			binary.BigEndian.PutUint16(packet[2:], seq)
			passes(t, a, b, packet)
			passes(t, b, a, packet)
		}), 0)
	}
}

func TestSplicingDoesNotAllocate(t *testing.T) {
	n := newNode(t)
	s, stream, plain, phone := newSession(t)
	stream.Core.Splice, stream.Core.Mux = true, true
	trunk := withSDES(plain, &stream.Access, "AES_CM_128_HMAC_SHA1_80")
	must(t, n.Put(s))
	passes(t, phone, trunk, audio(1, 1000))
	n.failover(&s)
	packet, seq := audio(2, 0), uint16(0)
	sent := marshal(t, &rtcp.SenderReport{SSRC: 2}, rtcp.NewCNAMESourceDescription(2, "bob"))
	received := marshal(t, &rtcp.ReceiverReport{SSRC: 9, Reports: []rtcp.ReceptionReport{{SSRC: 1}}})
	equal(t, "allocations", testing.AllocsPerRun(100, func() {
		seq++
		binary.BigEndian.PutUint16(packet[2:], seq)
		phone.Send(packet)
		trunk.Receive()
		phone.Send(sent)
		trunk.Receive()
		trunk.Send(received)
		phone.Receive()
	}), 0)
}

//test:long
func TestNothingStaysAllocatedAfter10000Sessions(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	browser, w := withWebRTC(t, stream)
	w.RemoteUfrag, w.RemoteFingerprint, w.Active = browser.Ufrag, browser.Fingerprint, true
	run := func(sessions int) {
		for i := range sessions {
			s.ID, stream.Access = strconv.Itoa(i), session.Side{Local: a.to, Signalling: a.addr.Addr()}
			switch {
			case i%100 == 0: // deleted during the handshake
				stream.Access.WebRTC = w
				must(t, n.Put(s))
				browser.Check(w.Ufrag, w.Pwd, true)
			case i%10 == 0:
				must(t, n.Put(s))
				passes(t, a, b, audio(1, i))
			default:
				withSDES(a, &stream.Access, "AEAD_AES_128_GCM")
				must(t, n.Put(s))
			}
			n.Delete(s.ID)
		}
	}
	usage := func() (descriptors int, heap uint64) {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		files, err := os.ReadDir("/proc/self/fd")
		must(t, err)
		return len(files), m.HeapAlloc
	}
	goroutines := runtime.NumGoroutine() + 1 // the loop
	run(100)
	descriptors, heap := usage()
	run(10_000)
	eventually.True(t, soak.HangTimeout, "the handshakes have ended", func() bool { return runtime.NumGoroutine() <= goroutines })
	if d, h := usage(); d != descriptors || h > heap+200_000 {
		t.Errorf("got %d descriptors and %d bytes, had %d and %d", d, h, descriptors, heap)
	}
	equal(t, "reports", len(n.Reports())+len(n.Changes()), 0)
}
