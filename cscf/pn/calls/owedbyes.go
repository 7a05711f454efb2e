package calls

import (
	"time"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
)

// A media server or an IBCF has no user who would hang up. So a phone's BYE that has not reached
// the one of another PN is sent again when that PN is up.

// owedBye is a BYE that has not been answered.
type owedBye struct {
	half *Half
	sent time.Time
}

// byeTimeout is how long a BYE may take before it counts as lost.
const byeTimeout = 5 * time.Second

// noteBye takes a BYE in a dialog, before the halves end.
func (cs *Calls) noteBye(dialog string, sender side) {
	h := cs.halves.answered[halfKey{dialog, sender}]
	if h == nil || len(h.Dialogs[sender].Routes) < 2 || len(cs.owed) >= maxEndings {
		return
	}
	if far := flowtoken.Read(h.Dialogs[sender].Routes[1]); far.PN != cs.self && !far.Remote.IsValid() {
		cs.owed[dialog] = owedBye{h, time.Now()}
	}
}

// byeAnswered takes the final response to a BYE, which a PN gives in place of one that it does not reach.
func (cs *Calls) byeAnswered(bye *sipmsg.Message, status int) {
	if status < 500 && status != 408 && status != 480 {
		delete(cs.owed, DialogID(bye.CallID(), bye.FromTag(), bye.ToTag()))
		delete(cs.owed, DialogID(bye.CallID(), bye.ToTag(), bye.FromTag()))
	}
}

// repeatByes sends those whose PN is up.
func (cs *Calls) repeatByes() {
	for dialog, b := range cs.owed {
		h := b.half
		d := h.Dialogs[h.Side]
		far := string(flowtoken.Read(d.Routes[1]).PN)
		switch {
		case time.Since(h.Heard) > callTimeout:
			delete(cs.owed, dialog)
		case time.Since(b.sent) >= byeTimeout && !cs.peers.Unreachable(far):
			cs.owed[dialog] = owedBye{h, time.Now()}
			cs.cfg.Send(h.request(h.Side, "BYE", release.ByeCSeq(d.CSeq)), func(int) {}) // see Answered
		}
	}
}
