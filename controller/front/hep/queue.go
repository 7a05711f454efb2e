package hep

import (
	"sync"
	"time"
)

const (
	queueBytes = 4 << 20   // of packets that wait, besides the batch that is being sent
	keptBytes  = 256 << 10 // capacity of a batch that outlasts a burst
)

// batch is packets, back to back.
type batch struct {
	bytes   []byte
	packets []span
}

// span locates a packet in the bytes of its batch.
type span struct{ start, payload, end int32 }

// queue holds packets until the sender takes them.
type queue struct {
	agent     []byte // see agentChunks
	maxPacket int
	count     *counters
	ready     chan struct{} // holds one element when there may be packets

	mu           sync.Mutex // guards the rest
	waiting      batch
	head         []byte // scratch space
	disconnected bool
}

func (q *queue) add(m Message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.disconnected {
		q.count.drop(Disconnected, 1)
		return
	}
	var length int
	q.head, length = appendHead(q.head[:0], m, time.Now(), q.agent)
	b := &q.waiting
	start := len(b.bytes)
	switch {
	case length > q.maxPacket:
		q.count.drop(TooLarge, 1)
		return
	case start+length > queueBytes:
		q.count.drop(QueueFull, 1)
		return
	}
	b.bytes = append(append(b.bytes, q.head...), m.Raw...)
	b.packets = append(b.packets, span{int32(start), int32(start + len(q.head)), int32(start + length)})
	if start == 0 {
		select {
		case q.ready <- struct{}{}:
		default:
		}
	}
}

// take returns the waiting packets and reuses the memory of a batch that was sent.
func (q *queue) take(sent batch) batch {
	spare := batch{sent.bytes[:0], sent.packets[:0]}
	if cap(spare.bytes) > keptBytes {
		spare = batch{}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.waiting
	q.waiting = spare
	return taken
}

// disconnect drops the waiting packets, and all that come before resume.
func (q *queue) disconnect() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.count.drop(Disconnected, len(q.waiting.packets))
	q.waiting, q.disconnected = batch{}, true
}

func (q *queue) resume() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.disconnected = false
}
