package overlay

import (
	"net"
	"sync/atomic"
	"time"

	"bellwether/ha/chord"
)

const (
	// The headers of IP and TCP are estimated: those of each segment, and of an ACK for every second one.
	segmentSize     = 1448
	segmentOverhead = 52 + 52/2
	trafficTicks    = int(time.Minute / chord.TickInterval)
)

// volume counts the bytes of a peer's connections, both ways.
type volume struct {
	total atomic.Uint64
	past  []uint64 // total at the ticks of the last minute; Overlay.mu guards it
}

func (v *volume) add(n int) {
	v.total.Add(uint64(n + (n+segmentSize-1)/segmentSize*segmentOverhead))
}

func (v *volume) tick() { v.past = append(v.past[max(0, len(v.past)-trafficTicks):], v.total.Load()) }

// perSecond returns the mean of the last minute.
func (v *volume) perSecond() int {
	ticks := len(v.past) - 1
	if ticks < 1 {
		return 0
	}
	return int(float64(v.past[ticks]-v.past[0]) / (time.Duration(ticks) * chord.TickInterval).Seconds())
}

// count returns a connection whose bytes are counted. Those of a tunnel are, in the link that carries it.
func (v *volume) count(c net.Conn) net.Conn {
	if tunnelOf(c).via != "" {
		return c
	}
	return counted{c, v}
}

type counted struct {
	net.Conn
	volume *volume
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.volume.add(n)
	return n, err
}

func (c counted) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.volume.add(n)
	return n, err
}
