package front

import (
	"testing"
	"unsafe"
)

// A peer that sends one ping at a time, and does not read, fills the queue with entries and not with bytes.
func TestPongsTakeNoMoreMemoryThanAQueueMay(t *testing.T) {
	s := &stream{front: new(Front)}
	for s.send(pongs[:2], sender{}) {
	}
	if held := cap(s.queue) * int(unsafe.Sizeof(queued{})); held == 0 || held > maxStreamQueue {
		t.Errorf("the full queue takes %d bytes, want at most %d", held, maxStreamQueue)
	}
}
