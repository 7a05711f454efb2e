package pcscf

import "time"

// retain starts the DialogLinger of an ended binding again. An S-CSCF asks for that during an
// emergency call.
func (t *table) retain(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.at(id); b != nil && b.Gone && !t.stopped {
		had, _ := t.drop(b)
		t.linger(b, had, time.Now())
	}
}
