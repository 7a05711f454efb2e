package pcscf

import (
	"context"
	"time"
)

// reportDelay is how long reconnects are collected, and how long the last of those phones then
// has to send its own BYE.
const reportDelay = 3 * time.Second

// noteReconnect has the S-CSCFs check the dialogs of a phone that has replaced its connection,
// with mu held.
func (t *table) noteReconnect(id uint64) {
	if t.c.cfg.Query == nil {
		return
	}
	if t.reconnected = append(t.reconnected, id); len(t.reconnected) > 1 {
		return
	}
	t.c.core.After(reportDelay, func() {
		t.mu.Lock()
		bindings := t.reconnected
		t.reconnected = nil
		t.mu.Unlock()
		t.c.core.After(reportDelay, func() { t.c.cfg.Query.Reconnected(context.Background(), t.c.core.State(), bindings) })
	})
}
