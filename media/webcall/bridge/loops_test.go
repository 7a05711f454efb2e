package bridge

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"

	"bellwether/media/stream"
	"bellwether/media/webrtc"
)

func TestCallsTalkAtOnceOnAllLoopsOfAPool(t *testing.T) {
	loops := newLoops(t)
	l, err := webrtc.Listen(webrtc.Config{Loops: loops, Addr: netip.AddrPortFrom(local, 0)})
	must(t, err)
	t.Cleanup(l.Close)
	config := Config{Listener: l, Ports: stream.NewPorts(loops, local, 61000, 61099)}
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range byte(8) { // the first calls talk while later ones start their loops
		c := &call{t: t, Bridge: New(config)}
		t.Cleanup(c.Close)
		page := c.connectPage(true, gcm)
		phone := c.dial("0", vp8).rtp[audio]
		if c.Talk(); i == 0 {
			equal(t, "the loops' streams with audio and video of one call", fmt.Sprint(loops.Streams()), "[2]")
		}
		wg.Go(func() {
			for seq := range uint16(20) {
				send(page, 1, 0, seq, 160*uint32(seq), i)
				send(phone, 2, 0, seq, 160*uint32(seq), 100+i)
				equal(t, "the phone's audio", receive(t, phone).Payload[0], i)
				equal(t, "the page's audio", receive(t, page).Payload[0], 100+i)
			}
		})
	}
	equal(t, "the loops' streams", fmt.Sprint(loops.Streams()), "[4 4 4 4]")
}
