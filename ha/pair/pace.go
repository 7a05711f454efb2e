package pair

import (
	"hash/maphash"
	"time"
)

// IdleHeartbeat is the time between two heartbeats while both peers are idle.
const IdleHeartbeat = 200 * time.Millisecond

// Pace thins out the heartbeats to one peer. A side is idle when it hears its peer and
// has only repeated its positions for IdleHeartbeat; it says so with each message.
// Heartbeats are left out only while both sides are idle, so either one restores the full
// rate. To the protocol, a heartbeat that is
// left out is a lost one. The zero value is ready.
type Pace struct {
	positions      uint64 // hash of the last message
	changed        time.Time
	sent, heard    time.Time
	idle, peerIdle bool
}

// Heard notes a message of the peer, and whether it says that the peer is idle.
func (p *Pace) Heard(now time.Time, idle bool) { p.heard, p.peerIdle = now, idle }

// Next reports whether to send msg, and whether to say with it that this side is idle.
// An empty msg stands for a message of another protocol, which is news.
func (p *Pace) Next(now time.Time, msg []byte) (send, idle bool) {
	if sum := positions(msg); sum == 0 || sum != p.positions {
		p.positions, p.changed = sum, now
	}
	idle = now.Sub(p.changed) >= IdleHeartbeat && now.Sub(p.heard) < Recent
	if idle && p.Slow() && now.Truncate(IdleHeartbeat).Equal(p.sent.Truncate(IdleHeartbeat)) {
		return false, true
	}
	p.sent, p.idle = now, idle
	return true, idle
}

// Slow reports whether both sides have said that they are idle.
func (p *Pace) Slow() bool { return p.idle && p.peerIdle }

var positionsSeed = maphash.MakeSeed()

// positions hashes the sections of a message in any order. It returns 0 if the message has
// none, or has anything but acknowledgements, checkpoints, probes and times.
func positions(msg []byte) (sum uint64) {
	r := reader{b: msg}
	for r.bytes(headerSize); len(r.b) > 0; {
		typ, body := r.u8(), r.bytes(int(r.u32()))
		if typ == timeSection {
			continue
		}
		if typ != ackSection && typ != checkpointSection && (typ != dataSection || len(body) != dataFixed) {
			return 0
		}
		sum += maphash.Bytes(positionsSeed, body)
	}
	return sum
}
