//go:build !race || soak

package cscftest_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Whatever one message of a flow suffers on its way, the flow ends as it should.
//
//test:long -run ^a_call_that_the_caller_ends,_one_message_lost$
func TestOneMessageIsHarmed(t *testing.T) {
	for _, f := range append(flows(), glare()) {
		for _, h := range harms {
			run(t, f.name+", one message "+h.name, func(t *testing.T, c *ims) {
				// The one phone that the other node has, and one at the same.
				s := c.stage(t, f, sipmsg.UDP, "b", "a")
				total := 1
				for at := 0; at <= total; at++ { // first none, to count
					n := &network{at: at, harm: h}
					c.Network(n.carry)
					s.play(t, fmt.Sprintf("message %d", at))
					if at == 0 {
						total = n.n
					}
					if t.Failed() {
						t.Fatalf("message %d of %d", at, total)
					}
				}
				c.Network(nil)
			})
		}
	}
}

// Whoever dies, at whatever message: a flow ends as it should, and as it would
// have. Phones on TCP, which only their P-CSCFs see, do not hear again what they
// have answered, though they forget it at once.
//
//test:long -run ^a_call_that_the_caller_ends,_the_P-CSCF_of_the_caller_dies$
func TestAServerDiesAtAnyMessage(t *testing.T) {
	for _, f := range flows() {
		for _, v := range victims {
			play := func(t *testing.T, c *ims, transport sipmsg.Transport, large bool) {
				s := c.stage(t, f, transport, "b", "b")
				for _, a := range s.all {
					a.large = large
				}
				total, want := 1, ""
				for at := 0; at <= total; at++ {
					c.lives("a", v.alone, 1, 2, 3)
					c.lives("b", v.alone, 4, 5, 6)
					k := &killer{c: c, victim: v, at: at, began: time.Now()}
					c.Watch(k.watch)
					got := s.play(t, fmt.Sprintf("message %d", at))
					if at == 0 {
						total, want = k.n, got
					} else if got != want && !f.open {
						t.Errorf("message %d: it ended with%s, want%s", at, got, want)
					}
					for _, a := range s.all {
						if len(a.again) > 0 {
							t.Errorf("message %d: %s heard again what it had answered: %v", at, a.Addr, a.again)
						}
					}
					if t.Failed() {
						t.Log(strings.Join(k.log, "\n"))
						t.Fatalf("message %d of %d", at, total)
					}
				}
				c.Watch(nil)
			}
			run(t, f.name+", the "+v.name+" dies", func(t *testing.T, c *ims) { play(t, c, sipmsg.UDP, false) })
			if v.name == "P-CSCF of the callee" {
				run(t, f.name+", the "+v.name+" dies, with shortened INVITEs", func(t *testing.T, c *ims) {
					c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
					play(t, c, sipmsg.UDP, true)
				})
			}
			if strings.HasPrefix(v.name, "P-CSCF") {
				run(t, f.name+", the "+v.name+" dies, over TCP", func(t *testing.T, c *ims) { play(t, c, sipmsg.TCP, false) })
			}
		}
	}
}

//test:long -run ^outgoing,_a_call_that_the_caller_ends,_groups_\[1\]_die$
func TestATrunkCallSurvivesAFaultAtAnyMessage(t *testing.T) {
	sweep := func(t *testing.T, s *stage, arm func(at int) (messages *int)) {
		for at, total, want := 0, 0, ""; at <= total && !t.Failed(); at++ {
			messages := arm(at)
			got := s.play(t, fmt.Sprint("message ", at))
			if s.wantNoTrunkCalls(t); at == 0 {
				total, want = *messages, got
			} else if got != want && !s.flow.open {
				t.Errorf("message %d: it ended with%s, want%s", at, got, want)
			}
		}
	}
	for _, v := range []victim{victims[0], victims[5]} {
		eachTrunkFlow(t, fmt.Sprint("groups ", v.groups, " die"), func(t *testing.T, s *stage) {
			var k *killer
			sweep(t, s, func(at int) *int {
				s.lives("a", v.alone, 1, 2, 3)
				s.lives("b", v.alone, 4, 5, 6)
				k = &killer{c: s.ims, victim: v, at: at, began: time.Now()}
				s.Watch(k.watch)
				return &k.n
			})
			if t.Failed() {
				t.Log(k.at, "\n", strings.Join(k.log, "\n"))
			}
		})
	}
	for _, h := range []harm{harms[0], harms[2]} {
		eachTrunkFlow(t, "one message "+h.name, func(t *testing.T, s *stage) {
			s.flow.open = s.flow.open || s.flow.name == "a call that is cancelled" // at the 180, which may be the message that is lost
			sweep(t, s, func(at int) *int {
				n := &network{at: at, harm: h}
				s.Network(n.carry)
				return &n.n
			})
		})
	}
}

//test:soak -short
func TestNothingIsLeftOfManyTrunkCalls(t *testing.T) {
	calls := 10_000
	if testing.Short() {
		calls = 100
	}
	runTrunks(t, "answered and refused", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{MaxCalls: 1, Relay: state.RelayAlways})
		alice.Register("Expires: 600000")
		c.incoming(state.Route{Users: []string{alice.AOR}})
		for i := range calls {
			caller, callee, uri := alice, provider, outside
			if i%2 == 1 {
				caller, callee, uri = provider, alice, "tel:"+mainNumber
			}
			invite := withAudio(caller.Request("INVITE", uri), caller, "")
			if caller.Send(invite); i%3 == 0 {
				wantText(t, rejects(callee, 486), "c=IN IP4 127.0.0.1")
				isRefused(caller, invite, 486)
			} else {
				answers(caller, callee, invite).end(caller, callee)
			}
			c.Sleep(time.Second)
		}
		if c.Sleep(time.Minute); len(c.takeRecords()) != calls {
			t.Error("not one record for each call")
		}
		c.wantNoTrunkCalls(t)
	})
}

//test:long -run ^a_call_that_the_caller_ends,_the_node_of_the_caller_dies$
func TestAnSCSCFDiesInTheMiddleOfAChain(t *testing.T) {
	for _, f := range flows() {
		for _, v := range victims {
			if !strings.HasPrefix(v.name, "node") || strings.Contains(f.name, "registration") {
				continue
			}
			run(t, f.name+", the "+v.name+" dies", func(t *testing.T, c *ims) {
				s := c.stage(t, f, sipmsg.UDP, "b", "b")
				var invoked atomic.Bool
				proxy, failing := c.appServer(1).proxy(func(*sipmsg.Message) { invoked.Store(true) }), c.appServer(2)
				failing.Hear(func(m *sipmsg.Message) {
					if m.Method() != "ACK" {
						failing.Post(failing.Response(m, 503))
					}
				})
				user, sessionCase := "alice", origCase
				if strings.HasSuffix(v.name, "callee") {
					user, sessionCase = "bob", termCase
				}
				c.setCriteria(user, criterion(1, failing.uri(), skippable, sessionCase), criterion(2, proxy.uri(), skippable, sessionCase))
				total, want := 1, ""
				for at := 0; at <= total; at++ {
					c.lives("a", false, 1, 2, 3)
					c.lives("b", false, 4, 5, 6)
					k := &killer{c: c, victim: v, at: at, began: time.Now()}
					c.Watch(k.watch)
					got := s.play(t, fmt.Sprint("message ", at))
					if at == 0 {
						total, want = k.n, got
					}
					if got != want && !f.open || t.Failed() {
						t.Fatalf("message %d: it ended with%s, want%s\n%s", at, got, want, strings.Join(k.log, "\n"))
					}
				}
				if c.Watch(nil); !invoked.Load() {
					t.Error("no request reached the server")
				}
			})
		}
	}
}

// Whatever comes together, a flow ends as it should; see
// [TestAServerDiesAtAnyMessage].
//
//test:long -run ^a_call_that_the_caller_ends,_over_UDP$
func TestStorms(t *testing.T) {
	for _, f := range append(flows(), glare()) {
		for _, transport := range []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP} {
			run(t, f.name+", over "+transport.String(), func(t *testing.T, c *ims) { stormy(t, c, f, transport) })
		}
	}
}
