package bridge

import (
	"bytes"
	"net/netip"
	"time"
)

const (
	maxBacklog   = 512 // packets
	backlogBurst = 16  // packets for each videoTick, so that no queue on the way overflows

	earlyVideoDelay = 2 * time.Second // for a page that is connected, and has not confirmed the call
	backlogTimeout  = 5 * time.Second // for any other
)

// backlog keeps the start of the SIP peer's video until the page can show it. Many phones send a
// key frame with their 200, and the next one 10 s later whatever they are asked. Those packets may
// overtake the 200, so they are kept as they came, and are checked and decrypted later.
type backlog struct {
	datagrams []datagram
	draining  bool
	done      bool // packets pass, until the page or the peer changes
}

type datagram struct {
	data []byte
	from netip.AddrPort
	at   time.Time
}

// pageShowsVideo reports whether the page has applied the last answer, which resets a browser's
// decoder, and has proved by a packet that it has the keys.
func (b *Bridge) pageShowsVideo() bool {
	return b.established && b.sendsToPage(video) && (b.streams[audio].up.in.Active() || b.streams[video].up.in.Active())
}

// addToBacklog reports whether it has kept a datagram for later.
func (b *Bridge) addToBacklog(data []byte, from netip.AddrPort, now time.Time) bool {
	l := &b.backlog
	if len(l.datagrams) == 0 && (l.done || b.pageShowsVideo()) {
		l.done = true
		return false
	}
	if len(l.datagrams) == maxBacklog {
		b.releaseBacklog(1, now)
	}
	l.datagrams = append(l.datagrams, datagram{bytes.Clone(data), from, now})
	b.startVideoTimer()
	return true
}

func (b *Bridge) drainBacklog(now time.Time) {
	l := &b.backlog
	if len(l.datagrams) == 0 {
		return
	}
	timeout := backlogTimeout
	if b.sendsToPage(video) {
		timeout = earlyVideoDelay
	}
	if l.draining || b.pageShowsVideo() || now.Sub(l.datagrams[0].at) >= timeout {
		b.releaseBacklog(min(backlogBurst, len(l.datagrams)), now)
	}
	b.startVideoTimer()
}

func (b *Bridge) releaseBacklog(n int, now time.Time) {
	l := &b.backlog
	for _, d := range l.datagrams[:n] {
		b.receive(video, false, d.data, d.from, now)
	}
	clear(l.datagrams[:n])
	if l.datagrams, l.draining = l.datagrams[n:], true; len(l.datagrams) == 0 {
		*l = backlog{done: b.sip.attached}
	}
}
