package transaction

import (
	"testing"
	"time"
)

func toPhone(groups ...[]Peer) func(r *Request) {
	return func(r *Request) {
		f := forward(r, groups...)
		for _, targets := range f.Groups {
			for i := range targets {
				targets[i].Phone = true
			}
		}
		r.Forward(f)
	}
}

func TestAPhoneThatRefusesTwoBranchesAtOnceIsNotCalledAgain(t *testing.T) {
	simulate(t, testConfig, func(w *world) {
		w.request = toPhone([]Peer{bob, bob})
		w.receive(tina, call{}.String())
		first := w.sent[len(w.sent)-2].m
		w.forget()
		w.receive(bob, string(first.Response(486, "", "tag").Bytes()))
		w.answer(bob, "INVITE", 482)
		w.expect("0.0 > bob ACK\n0.0 > bob ACK\n0.0 > tina 486 INVITE")
		w.ack(tina, "486 INVITE")
	})
}

func TestAPhoneThatKeepsAnEarlierStepIsCalledAgain(t *testing.T) {
	simulate(t, testConfig, func(w *world) {
		w.request = toPhone([]Peer{bob}, []Peer{bob})
		w.receive(tina, call{}.String())
		w.answer(bob, "INVITE", 486)
		w.answer(bob, "INVITE", 482)
		w.forget()
		w.sleep(5500 * time.Millisecond)
		w.expect("5.2 > bob INVITE")
		w.answer(bob, "INVITE", 486)
		w.ack(tina, "486 INVITE")
	})
}
