//go:build !race

package bridge

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/pion/dtls/v4"

	"bellwether/media/stream"
	"bellwether/media/stream/udp"
)

// exchange returns a function that has one packet forwarded in each direction.
func exchange(t testing.TB, profile dtls.SRTPProtectionProfile) func() {
	c := newCall(t)
	page := c.connectPage(false, profile)
	phone := c.dial("0").rtp[audio]
	c.Talk()
	data := packet{ssrc: 1, payload: make([]byte, 160)}.append(nil)
	var seq uint32
	return func() {
		seq++
		binary.BigEndian.PutUint16(data[2:], uint16(seq))
		binary.BigEndian.PutUint32(data[4:], 160*seq)
		page.Send(data)
		phone.Receive()
		phone.Send(data)
		for len(page.Receive()) != len(data) {
			continue // RTCP
		}
	}
}

//test:long
func TestForwardingDoesNotAllocate(t *testing.T) {
	equal(t, "allocations with GCM", testing.AllocsPerRun(500, exchange(t, gcm)), 0)
	equal(t, "allocations with AES-CM", testing.AllocsPerRun(500, exchange(t, dtls.SRTP_AES128_CM_HMAC_SHA1_80)), 0)
}

func TestCallAllocatesLittleMemory(t *testing.T) {
	const calls = 20
	measure := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	first := newCall(t)
	first.connectPage(false, gcm)
	loop := udp.NewPool(1, udp.Options{}) // the buffers of further loops are not those of a call
	defer func() { must(t, loop.Close()) }()
	config := first.config
	config.Ports = stream.NewPorts(loop, local, 61000, 61099)
	before, goroutines := measure(), runtime.NumGoroutine()
	for range calls {
		c := &call{Bridge: New(config), t: t}
		defer c.Close()
		c.connectPage(false, gcm)
		c.offer()
	}
	size := (measure() - before) / calls
	t.Logf("%d bytes and %d goroutines for a call", size, (runtime.NumGoroutine()-goroutines)/calls)
	if size > 100_000 {
		t.Errorf("got %d bytes for a call, want at most 100 kB", size)
	}
}
