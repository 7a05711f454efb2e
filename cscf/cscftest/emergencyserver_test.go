package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
)

func TestAnEmergencyCallThroughAnApplicationServer(t *testing.T) {
	const sos = "sip:112@ims.test"
	for name, tt := range map[string]struct{ dialled, sent string }{
		"to an emergency number":    {outside, sos},
		"to the PSAP's long number": {sos, outside},
		"to a subscriber":           {sos, "sip:bob@ims.test"},
	} {
		for _, kind := range []string{"proxy", "B2BUA"} {
			runTrunks(t, "a "+kind+" sends it "+name, func(t *testing.T, c *ims) {
				alice, bob, callee, as := c.alice(), c.bob(), c.trunk(1, state.Trunk{}), c.appServer(2)
				if registered(alice, bob); tt.sent == bob.AOR {
					callee = bob
				}
				c.setLimits("1", "1")
				c.setCriteria("alice", criterion(1, as.uri(), required, origCase), criterion(2, c.appServer(3).proxy(nil).uri(), required, origCase))
				var end func()
				if kind == "proxy" {
					as.proxy(func(m *sipmsg.Message) { m.SetRequestURI(tt.sent) })
					k := answers(alice, callee, alice.Call("INVITE", tt.dialled))
					wantText(t, k.got, "!Bellwether-")
					end = func() { k.end(alice, callee) }
				} else {
					first := trunkCall{sent: alice.Call("INVITE", tt.dialled), got: as.Expect(0, "INVITE")}
					invite := as.secondLeg(first.got)
					invite.SetRequestURI(tt.sent)
					as.Send(invite)
					second := answers(as.Phone, callee, invite)
					as.Answer(first.got, 200)
					first.ok = alice.Expect(200, "INVITE")
					end = func() { first.end(alice, as.Phone); second.end(as.Phone, callee) }
				}
				c.wantEmergency(t, alice.AOR, "[0 200] []")
				c.failOverAll()
				for _, user := range []string{"alice", "bob"} {
					if r, _ := release.Client(c.at(2).Query).End(t.Context(), c.State(), release.Order{IMPI: user, DryRun: true}); len(r.Ended) > 0 {
						t.Errorf("it would end with the calls of %s", user)
					}
				}
				c.Sleep(2 * time.Minute)
				callee.Silent()
				end()
				if r := c.takeRecords(); len(r) == 0 || !r[0].Emergency {
					t.Errorf("call records %+v", r)
				}
			})
		}
	}
	runTrunks(t, "a required server that is down is skipped", func(t *testing.T, c *ims) {
		alice, provider, _ := c.parties("outgoing", state.Trunk{})
		as := c.appServer(2)
		c.setCriteria("alice", criterion(1, as.uri(), required, origCase))
		invite := alice.Call("INVITE", sos)
		rejects(as.Phone, 503)
		answers(alice, provider, invite).end(alice, provider)
		c.wantEmergency(t, alice.AOR, "[0 200] [200]")
	})
}
