package cscftest_test

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// Request lets the flows between two users call another target.
func (a *agent) Request(method, uri string, headers ...string) *sipmsg.Message {
	return a.Phone.Request(method, cmp.Or(a.dials, uri), headers...)
}

// Post adds an offer or an answer after useRelay.
func (a *agent) Post(m *sipmsg.Message) {
	if _, method := m.CSeq(); a.audio && (method == "INVITE" || method == "UPDATE") && m.Status() != 180 && m.Status() < 300 {
		if withAudio(m, a.Phone, ""); a.g722 {
			withG722(m, a.Phone)
		}
	}
	if a.large {
		padded(m)
	}
	a.Phone.Post(m)
}

// useRelay makes the agent send SDP, and expect the relay's address in all that it receives.
func (a *agent) useRelay() {
	a.audio = true
	a.Hear(func(m *sipmsg.Message) {
		if strings.HasPrefix(string(m.Body()), "v=0") {
			wantText(a.t, m, relayAddress)
		}
		a.hear(m)
	})
}

// eachTrunkFlow runs the flows of calls with a provider at either end. The provider challenges each request.
func eachTrunkFlow(t *testing.T, name string, test func(t *testing.T, s *stage)) {
	for _, f := range flows() {
		for _, direction := range []string{"outgoing", "incoming"} {
			if f.name == "a message" || strings.Contains(f.name, "registration") || direction == "outgoing" && f.bobs > 1 {
				continue
			}
			runTrunks(t, direction+", "+f.name+", "+name, func(t *testing.T, c *ims) {
				s := c.stage(t, f, sipmsg.UDP, "b", "b")
				provider := newAgent(t, c.trunk(1, relayedTrunk), &s.mu)
				provider.trunk, s.all, s.rest = true, append(s.all, provider), 2*time.Minute
				for _, a := range s.all {
					a.useRelay()
				}
				if direction == "outgoing" {
					s.alice.dials, s.bobs[0] = outside, provider
				} else {
					c.incoming(state.Route{Users: []string{"sip:bob@ims.test"}})
					provider.dials, s.alice = "tel:"+mainNumber, provider
				}
				s.flow.run = func(caller *agent, callees []*agent) {
					f.run(caller, callees)
					serve := provider.request
					provider.request = func(m *sipmsg.Message) {
						if knowsPassword(m, sipmsg.ProxyAuthorization) {
							serve(m)
						} else {
							provider.answer(m, 407, "Proxy-Authenticate: "+trunkChallenge)
						}
					}
				}
				test(t, s)
				c.wantNoTrunkCalls(t)
			})
		}
	}
}

func (c *ims) wantNoTrunkCalls(t *testing.T) {
	t.Helper()
	c.wantTrunks(t)
	c.Store.Range(1, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, "trunk-call/") || strings.HasPrefix(r.Key, "media/") {
			t.Errorf("%s is still stored", r.Key)
		}
		return !t.Failed()
	})
}

//test:long -run ^message_0$
func TestATrunkTransferSurvivesAFailoverAtAnyMessage(t *testing.T) {
	for at, total := 0, 0; at <= total; at++ {
		runRelayed(t, fmt.Sprint("message ", at), func(t *testing.T, c *ims, caller, server *Phone) {
			target := c.bob()
			registered(target)
			c.lives("a", true, 1, 2, 3)
			call := answers(caller, server, offers(caller, outside))
			var mu sync.Mutex
			alice, bob, provider := newAgent(t, caller, &mu), newAgent(t, target, &mu), newAgent(t, server, &mu)
			k := &killer{c: c, victim: victims[0], at: at, began: time.Now()}
			c.Watch(k.watch)
			mu.Lock()
			bob.useRelay()
			provider.useRelay()
			party(alice, nil, 200, false)
			party(bob, []int{180}, 200, true)
			var methods []string
			provider.request = func(m *sipmsg.Message) {
				methods = append(methods, m.Method())
				provider.answer(m, 200)
			}
			alice.ask(alice.InDialog("REFER", call.sent, call.ok, "Refer-To: <sip:bob@ims.test>"), func(*sipmsg.Message) {
				hangUp(alice, call.sent, call.ok, 200*time.Millisecond)
			})
			mu.Unlock()
			c.Sleep(time.Minute)
			for _, a := range []*agent{alice, bob, provider} {
				a.check(t, "transfer")
			}
			if got := fmt.Sprint(methods); got != "[INVITE BYE]" {
				t.Errorf("the provider received %s\n%s", got, strings.Join(k.log, "\n"))
			}
			if c.Watch(nil); at == 0 {
				total = k.n
			}
		})
	}
}

func FuzzTrunkHeaders(f *testing.F) {
	for _, seed := range []string{"Contact: *", "Record-Route: <>", "To: <sip:a@b>", "P-Asserted-Identity: <tel:1#>", `From: "a\"" <sip:%0d@b>;tag=1`, "Max-Forwards: 0", "Session-Expires: 99999999999"} {
		f.Add(seed, uint16(100))
	}
	f.Fuzz(func(t *testing.T, header string, status uint16) {
		runTrunks(t, "in a request and a response", func(_ *testing.T, c *ims) {
			alice, provider := c.alice(), c.trunk(1, state.Trunk{User: "account", Password: "secret"})
			registered(alice)
			c.incoming(state.Route{Users: []string{alice.AOR}})
			alice.Call("INVITE", outside)
			resp := provider.Response(provider.Expect(0, "INVITE"), 100+int(status%600), header)
			for _, m := range []*sipmsg.Message{resp, provider.Request("INVITE", "tel:"+mainNumber, header)} {
				if _, err := sipmsg.Parse(m.Bytes()); err == nil {
					provider.Send(m) // the cluster fails the test if it sends a malformed message
				}
			}
		})
	})
}
