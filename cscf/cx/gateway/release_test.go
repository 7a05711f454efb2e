package gateway_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
)

func TestARemovalEndsACallOfAnOutsideHSSsUser(t *testing.T) {
	for _, removed := range []string{bob, local} {
		inWorld(t, removed+" is removed", func(w *world) {
			caller, callee := w.registered(local), w.registered(bob)
			invite := caller.Call("INVITE", callee.AOR)
			callee.Answer(callee.next(), 200)
			caller.Send(caller.InDialog("ACK", invite, caller.Expect(200, "INVITE")))
			callee.Expect(0, "ACK")
			hss := w.home
			if removed == local {
				hss = w.core
			}
			hss.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: removed}})
			w.core.Sleep(10 * time.Second)
			for _, p := range []*phone{caller, callee} {
				if reason, _ := p.Expect(0, "BYE").Value(sipmsg.ReasonHeader); reason != release.SubscriberRemoved {
					w.Errorf("the reason is %q", reason)
				}
			}
		})
	}
}
