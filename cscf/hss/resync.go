package hss

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss/aka"
)

// Resync returns the command that continues a SIM's sequence numbers above those of an
// AUTS (TS 33.102 §6.3.5). It is for Cx, which does not carry the challenge's AUTN.
// The result is false if the AUTS is not the SIM's, or the next vector fits anyway.
func (e *Embedded) Resync(impi string, random [16]byte, auts [aka.AUTSSize]byte) (state.Command, bool) {
	sub, _ := e.state().Subscriber(impi)
	if sub.AKA == nil {
		return state.Command{}, false
	}
	now := time.Now()
	sqnMS, ok := milenage(sub).OpenAUTS(random, auts)
	if age := e.clock.Age(sqnMS.SEQ(), sub.AKA.Offset, now); !ok || age > 0 && age < time.Hour {
		return state.Command{}, false
	}
	return state.Command{ResyncAKA: &state.ResyncAKA{IMPI: impi, From: sub.AKA.Offset, To: e.clock.Resync(sqnMS, clockMargin, now)}}, true
}
