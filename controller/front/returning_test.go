package front

import (
	"testing"
	"time"
)

func TestReturningPhonesMakeRoomByRegistering(t *testing.T) {
	var r returning
	now, phones := time.Now(), make([]stream, maxReturning)
	for i := range phones {
		r.add(&phones[i], now)
	}
	for _, step := range []struct {
		name string
		do   func()
		room int
	}{
		{"all are in their handshakes", func() {}, 0},
		{"one registers", func() { phones[3].bound.Store(now.Add(time.Minute).UnixMilli()) }, 1},
		{"one goes away", func() { phones[4].ended = true }, 2},
		{"the others stay silent", func() { now = now.Add(returnWithin) }, maxReturning},
	} {
		if step.do(); r.room(now) != step.room {
			t.Errorf("%s: room for %d, want %d", step.name, r.room(now), step.room)
		}
	}
}
