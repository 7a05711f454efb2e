//go:build integration || soak

package reconnect

import (
	"strings"
	"testing"

	"bellwether/packaging/soak"
)

// Without the probe, linphonec notices the unplugged node after the INVITE has failed. After a
// refused connection it waits a minute, and would miss the second call.
func TestCallsReachLinphoneAcrossFailovers(t *testing.T) {
	s := newSite(t)
	n1 := s.Nodes[0]
	pairs := s.pairs(t, s.linphone(t, "tls", n1.Service), s.linphone(t, "tcp", n1.Address6))

	t.Log("a call is placed as the node is unplugged")
	s.lan.Unplug(t, 1)
	dial(pairs)
	answer(t, pairs)

	t.Log("the address returns during the call")
	for _, p := range pairs {
		p.near.forget()
	}
	s.lan.Plug(t, 1)
	if out := s.giveBack(t); !strings.Contains(out, " 2 on TCP, TLS or WebSocket must reconnect") || !strings.Contains(out, " of 2 reconnected") {
		t.Errorf("the plan does not count the two phones:\n%s", out)
	}
	for _, p := range pairs {
		p.near.await(t, registered)
	}
	hangUpFar(t, pairs)

	t.Log("a call is placed as the node is killed")
	s.awaitStandbys(t)
	n1.Kill()
	dial(pairs)
	answer(t, pairs)
	for _, p := range pairs {
		p.near.hangUp()
		p.far.await(t, ended)
	}
	s.awaitNoCalls(t, soak.HangTimeout)
}
