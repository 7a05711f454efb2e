package gateway_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestAReplayedAKAResponse(t *testing.T) {
	for name, between := range map[string]func(*phone){
		"a de-registration": func(p *phone) { p.register(200, "Expires: 0") },
		"a takeover":        func(p *phone) { p.w.startCore(p.w.network.Dialer("10.0.1.2"), state.SCSCF) },
	} {
		inWorld(t, "it is challenged after "+name, func(w *world) {
			p := w.registered(sim)
			first := p.authorization
			between(p)
			w.core.Sleep(2 * time.Second)
			for _, p.authorization = range []string{p.authorization, first} {
				if got := p.attempt().Status(); got != 401 {
					w.Errorf("got %d", got)
				}
			}
		})
	}
}
