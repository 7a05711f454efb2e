package cscftest_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

const (
	sendOnly = "a=sendonly\r\n"
	recvOnly = "a=recvonly\r\n"
	inactive = "a=inactive\r\n"
)

// directCall is one of alice to bob, neither of whom is relayed.
type directCall struct {
	*ims
	trunkCall
	test           *testing.T
	caller, callee *Phone
}

func runDirect(t *testing.T, name string, test func(k *directCall)) {
	runTrunks(t, name, func(t *testing.T, c *ims) {
		k := &directCall{ims: c, test: t, caller: c.alice(), callee: c.bob()}
		registered(k.caller, k.callee)
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		test(k)
	})
}

func (k *directCall) dial(uri, more string) {
	invite := withAudio(k.caller.Request("INVITE", uri), k.caller, more)
	k.caller.Send(invite)
	k.trunkCall = answers(k.caller, k.callee, invite)
}

func (k *directCall) request(from *Phone, method string) (m *sipmsg.Message, to *Phone) {
	if from == k.caller {
		return from.InDialog(method, k.sent, k.ok), k.callee
	}
	return from.InDialog(method, k.got, k.answer), k.caller
}

// way says where the SDP of a phone leads when it arrives.
func way(sent, got *sipmsg.Message) string {
	if string(sent.Body()) == string(got.Body()) {
		return "direct"
	}
	return "relay"
}

// exchange checks the ways of an offer and of its answer, and the number of sessions after them.
func (k *directCall) exchange(from *Phone, method, offer string, status int, answer, want string) (offered, answered *sipmsg.Message) {
	k.test.Helper()
	m, to := k.request(from, method)
	if offer != "none" {
		withAudio(m, from, offer)
	}
	from.Send(m)
	offered = wantText(k.test, to.Expect(0, method), "!Bellwether-")
	resp := withAudio(to.Response(offered, status), to, answer)
	to.Send(resp)
	if answered = from.Expect(status, method); method == "INVITE" {
		ack := AckOf(m, answered)
		if status == 200 {
			ack, _ = k.request(from, "ACK")
			cseq, _ := m.CSeq()
			ack.Set(sipmsg.CSeq, fmt.Sprint(cseq, " ACK"))
		}
		from.Send(ack)
		to.Expect(0, "ACK")
	}
	if got := fmt.Sprint(way(m, offered), " ", way(resp, answered), " ", k.mediaSessions()); got != want {
		k.test.Fatalf("got %s, want %s:\n%s\n%s", got, want, offered.Bytes(), answered.Bytes())
	}
	return offered, answered
}

func (c *ims) mediaSessions() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.p[0].ALG().Stats().Sessions + c.p[1].ALG().Stats().Sessions
}

func TestADirectCallIsRelayedOnlyWhileOnHold(t *testing.T) {
	const held, direct = "relay relay 1", "direct direct 0"
	for name, test := range map[string]func(k *directCall){
		"by either party and method": func(k *directCall) {
			for _, p := range []*Phone{k.caller, k.callee} {
				for _, method := range []string{"INVITE", "UPDATE"} {
					offer, _ := k.exchange(p, method, sendOnly, 200, recvOnly, held)
					k.Sleep(6 * time.Minute)
					again, _ := k.exchange(p, method, sendOnly, 200, recvOnly, held)
					wantText(k.test, again, string(offer.Body()), fmt.Sprint("o=- 1 1 IN IP4 ", p.Addr.Addr()))
					k.exchange(p, method, "", 200, "", direct)
				}
			}
		},
		"by inactive, until the BYE": func(k *directCall) {
			offer, answer := k.exchange(k.caller, "INVITE", inactive, 200, recvOnly, held)
			wantText(k.test, offer, sendOnly)
			wantText(k.test, answer, inactive)
		},
		"by 0.0.0.0": func(k *directCall) {
			offer, _ := k.exchange(k.callee, "INVITE", "c=IN IP4 0.0.0.0\r\n", 200, recvOnly, held)
			wantText(k.test, offer, sendOnly, "! 0.0.0.0")
		},
		"video stays direct": func(k *directCall) {
			const video = "m=video 4002 RTP/AVP 96\r\n"
			offer, answer := k.exchange(k.caller, "INVITE", inactive+video, 200, recvOnly+video, held)
			wantText(k.test, offer, fmt.Sprint(video, "c=IN IP4 ", k.caller.Addr.Addr()))
			wantText(k.test, answer, fmt.Sprint(video, "c=IN IP4 ", k.callee.Addr.Addr()))
		},
		"offers are refused": func(k *directCall) {
			k.exchange(k.caller, "INVITE", sendOnly, 491, "", "relay direct 0")
			k.exchange(k.caller, "UPDATE", sendOnly, 488, "", "relay direct 0")
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			k.exchange(k.caller, "INVITE", sendOnly, 491, "", "relay direct 1")
			k.exchange(k.caller, "INVITE", "", 491, "", direct)
			k.exchange(k.caller, "INVITE", "", 200, "", direct)
		},
		"both hold": func(k *directCall) {
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			offer, _ := k.exchange(k.callee, "INVITE", inactive, 200, inactive, held)
			wantText(k.test, offer, inactive)
			k.exchange(k.callee, "INVITE", recvOnly, 200, sendOnly, held)
			k.exchange(k.callee, "INVITE", sendOnly, 200, inactive, held)
			k.exchange(k.caller, "INVITE", "", 200, sendOnly, direct)
			k.exchange(k.callee, "INVITE", "", 200, "", direct)
		},
		"a resume has no offer": func(k *directCall) {
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			k.exchange(k.caller, "INVITE", "none", 200, "", direct)
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			k.exchange(k.caller, "INVITE", "none", 200, recvOnly, direct) // the phone repeats its last SDP
		},
		"two holds cross": func(k *directCall) {
			for _, offer := range []string{sendOnly, inactive} {
				phones := [2]*Phone{k.caller, k.callee}
				var sent, got [2]*sipmsg.Message
				for i, p := range phones {
					sent[i], _ = k.request(p, "UPDATE")
					p.Send(withAudio(sent[i], p, offer))
					got[i] = phones[1-i].Expect(0, "UPDATE")
				}
				for i, p := range phones {
					phones[1-i].Answer(got[i], 491)
					p.Expect(491, "UPDATE")
				}
				k.exchange(k.callee, "INVITE", offer, 200, recvOnly, held)
				k.exchange(k.callee, "INVITE", "", 200, "", direct)
			}
		},
		"the held phone moves": func(k *directCall) {
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			k.callee.Rebind("192.0.2.2:5070")
			k.callee.Register()
			k.exchange(k.caller, "INVITE", "", 200, "", direct)
		},
		"an answer ignores the hold": func(k *directCall) {
			k.exchange(k.caller, "INVITE", sendOnly, 200, "", "relay direct 0")
		},
		"not with keys, ICE or a bundle": func(k *directCall) {
			for _, line := range []string{"a=crypto:1 x", "a=fingerprint:sha-256 AB", "a=zrtp-hash:1.10 ab", "a=ice-ufrag:x", "a=group:BUNDLE 0"} {
				k.exchange(k.caller, "INVITE", sendOnly+line+"\r\n", 200, recvOnly, direct)
			}
		},
		"not if the relay is off": func(k *directCall) {
			k.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayNever}})
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, direct)
		},
	} {
		runDirect(t, name, func(k *directCall) {
			k.dial(bobsNumber, "")
			test(k)
			if k.end(k.caller, k.callee); k.mediaSessions() != 0 {
				k.test.Error("a session is left")
			}
		})
	}
	for _, away := range []time.Duration{0, 3 * time.Hour} {
		runDirect(t, fmt.Sprint("until the BYE to a phone that is gone for ", away), func(k *directCall) {
			k.caller.Register("Expires: 600000")
			k.dial(bobsNumber, "")
			k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, held)
			k.Sleep(away)
			k.caller.Send(k.caller.InDialog("BYE", k.sent, k.ok))
			if k.Sleep(time.Minute); k.mediaSessions() != 0 {
				k.test.Error("a session is left")
			}
		})
	}
	runDirect(t, "no second session if one phone is relayed", func(k *directCall) {
		k.callee = k.NewPhone("b", "10.0.0.8:5060", "carol", "sip:carol@ims.test")
		k.callee.Rebind("192.0.2.3:30001")
		registered(k.callee)
		k.dial(k.callee.AOR, "")
		const want = "relay relay 1"
		for _, p := range []*Phone{k.caller, k.callee} {
			k.exchange(p, "INVITE", sendOnly, 200, recvOnly, want)
			k.exchange(p, "INVITE", "", 200, "", want)
		}
	})
	runDirect(t, "not at the wish of a page or a trunk", func(k *directCall) {
		asks := func(from *Phone) {
			m, to := k.request(from, "UPDATE")
			m.AddNamed("bellwether-hold", "music")
			m.AddNamed("Bellwether-Hold", "")
			from.Send(withAudio(m, from, sendOnly))
			got := wantText(k.test, to.Expect(0, "UPDATE"), "!ellwether-", fmt.Sprint("c=IN IP4 ", from.Addr.Addr()))
			to.Send(withAudio(to.Response(got, 200), to, recvOnly))
			from.Expect(200, "UPDATE")
		}
		k.dial(bobsNumber, sendOnly)
		asks(k.caller)
		k.callee = k.trunk(1, state.Trunk{Relay: state.RelayNever})
		k.dial(cellPhone, "")
		asks(k.caller)
		asks(k.callee)
	})
	staysDirect := func(k *directCall) {
		k.failOverAll()
		k.exchange(k.caller, "INVITE", sendOnly, 200, recvOnly, direct)
		k.exchange(k.callee, "INVITE", sendOnly, 200, recvOnly, direct)
	}
	runDirect(t, "not a page", func(k *directCall) {
		k.dial(bobsNumber, sendOnly)
		staysDirect(k)
	})
	runDirect(t, "not an emergency call that a phone answers", func(k *directCall) {
		k.trunk(1, state.Trunk{})
		as := k.appServer(2).proxy(func(m *sipmsg.Message) {
			if m.ToTag() == "" {
				m.SetRequestURI(k.callee.AOR)
			}
		})
		k.setCriteria("alice", criterion(1, as.uri(), required, origCase))
		k.dial("sip:112@ims.test", "")
		staysDirect(k)
	})
}

const heldAndResumed = "[relay relay] 1, [direct direct] 0"

// withAgents dials with phones that retransmit. The result holds and resumes; see heldAndResumed.
func (k *directCall) withAgents(method string) func() string {
	k.dial(bobsNumber, "")
	var mu sync.Mutex
	holder, held := newAgent(k.test, k.caller, &mu), newAgent(k.test, k.callee, &mu)
	exchange := func(offer, answer string) string {
		var ways []string
		mu.Lock()
		m := withAudio(holder.InDialog(method, k.sent, k.ok, "Contact: "+holder.Contact), k.caller, offer)
		var resp *sipmsg.Message
		held.request = func(got *sipmsg.Message) {
			ways, resp = append(ways, way(m, got)), withAudio(held.Response(got, 200), k.callee, answer)
			held.answered[transactionOf(got)].last = resp
			for _, d := range []time.Duration{0, t1, 3 * t1, 7 * t1, 15 * t1} {
				held.after(d, func() {
					if d == 0 || method == "INVITE" && !held.answered[transactionOf(got)].acked {
						held.Post(resp)
					}
				})
			}
		}
		q := holder.ask(m, func(got *sipmsg.Message) {
			if got != nil && got.Status() == 200 {
				ways = append(ways, way(resp, got))
			}
		})
		q.ack = holder.InDialog("ACK", m, k.ok)
		mu.Unlock()
		k.Sleep(15 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		return fmt.Sprint(ways, k.mediaSessions())
	}
	return func() string { return exchange(sendOnly, recvOnly) + ", " + exchange("", "") }
}

// sweepHold has a node die at each message of a hold and its resume.
func sweepHold(t *testing.T, method string, node victim) {
	runDirect(t, method+", "+node.name, func(k *directCall) {
		holdAndResume := k.withAgents(method)
		for at, total := 0, 1; at <= total; at++ {
			k.lives("victim", node.alone, node.groups...)
			kill := &killer{c: k.ims, victim: node, at: at, began: time.Now()}
			k.Watch(kill.watch)
			if got := holdAndResume(); got != heldAndResumed {
				k.test.Fatalf("message %d of %d: %s\n%s", at, total, got, strings.Join(kill.log, "\n"))
			}
			if at == 0 {
				total = kill.n
			}
		}
		k.Watch(nil)
	})
}

func TestADirectHoldSurvivesAFailoverAtAnyMessage(t *testing.T) {
	sweepHold(t, "INVITE", victims[6])
}

func TestOneMessageOfADirectHoldIsHarmed(t *testing.T) {
	for _, method := range []string{"INVITE", "UPDATE"} {
		runDirect(t, method, func(k *directCall) {
			k.caller.Register("Expires: 600000")
			k.callee.Register("Expires: 600000")
			holdAndResume := k.withAgents(method)
			for _, h := range harms {
				for at, total := 0, 0; at <= total; at++ {
					n := &network{at: at, harm: h}
					k.Network(n.carry)
					if got := holdAndResume(); got != heldAndResumed {
						k.test.Fatalf("message %d of %d %s: %s", at, total, h.name, got)
					}
					if at == 0 {
						total = n.n
					}
				}
			}
			k.Network(nil)
		})
	}
}
