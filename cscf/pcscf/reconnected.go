package pcscf

import (
	"context"
	"time"

	"bellwether/cscf/sipmsg"
)

// reportDelay is how long reconnects are collected, and how long the last of those phones then
// has to send its own BYE.
const reportDelay = 3 * time.Second

// formerFlowLife is how long a 2xx is retransmitted: 64*T1.
const formerFlowLife = 32 * time.Second

// noteFormerFlow leads the responses whose Via names a replaced connection to its phone, with mu held.
// The 2xx to a re-INVITE has nothing else, and without an ACK its sender ends the call.
func (t *table) noteFormerFlow(id uint64, was sipmsg.Flow) {
	if t.formerFlows == nil {
		t.formerFlows = map[address]uint64{}
	}
	t.formerFlows[addressOf(was)] = id
	t.c.core.After(formerFlowLife, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.formerFlows, addressOf(was))
	})
}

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
