package cscftest_test

import (
	"bytes"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

func withG722(m *sipmsg.Message, p *cscftest.Phone) *sipmsg.Message {
	m.SetBody("application/sdp", bytes.Replace(withAudio(m, p, "").Body(), []byte("AVP 0"), []byte("AVP 9"), 1))
	return m
}

func TestARefusedOfferIsRepeatedOnceWithMoreCodecs(t *testing.T) {
	for name, parties := range map[string]func(*border) (caller, callee *cscftest.Phone, uri string){
		"outgoing": func(b *border) (_, _ *cscftest.Phone, _ string) { return b.alice, b.carrier, cellPhone },
		"incoming": func(b *border) (_, _ *cscftest.Phone, _ string) { return b.provider, b.alice, "tel:" + mainNumber },
	} {
		for outcome, status := range map[string]int{"answered": 200, "refused again": 488} {
			runBorder(t, name+", "+outcome+" after a failover", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
				caller, callee, uri := parties(b)
				invite := offers(caller, uri)
				wantText(t, rejects(callee, 488), "AVP 0\r")
				again := wantText(t, callee.Expect(0, "INVITE"), "AVP 0 8 9 111\r")
				callee.Answer(again, 180)
				caller.Expect(180, "INVITE")
				b.at(1).Die()
				b.lives(successor, true, 1)
				b.Settle()
				caller.Drain() // the successor repeats the 180 and the INVITE
				callee.Drain()
				if callee.Send(withG722(callee.Response(again, status), callee)); status != 200 {
					callee.Expect(0, "ACK")
					isRefused(caller, invite, status)
					return
				}
				ok := wantText(t, caller.Expect(200, "INVITE"), "AVP 0\r")
				caller.Send(caller.InDialog("ACK", invite, ok))
				callee.Expect(0, "ACK")
				caller.Send(caller.InDialog("BYE", invite, ok))
				callee.Answer(callee.Expect(0, "BYE"), 200)
				caller.Expect(200, "BYE")
			})
		}
	}
}
