package cscftest_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/diameter"
	"bellwether/cscf/diameter/diametertest"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/rx"
	"bellwether/cscf/rx/rxtest"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/media/offer"
)

// bearerRig is a cluster with a PCRF and two handsets, each at its own P-CSCF.
type bearerRig struct {
	*ims
	t          *testing.T
	pcrf       *rxtest.PCRF
	listener   *diametertest.Listener
	clients    map[string]*rx.Client
	dave, erin *cscftest.Phone
	sims       map[string]*aka.SIM
}

const erinsURI = "sip:erin@ims.test"

// runBearers fails a test that leaves a session at the PCRF, or a record of one.
func runBearers(t *testing.T, name string, test func(t *testing.T, c *bearerRig)) {
	t.Helper()
	run(t, name, func(t *testing.T, cluster *ims) {
		const address = "10.9.0.1:3868"
		var network diametertest.Network
		var serving sync.WaitGroup
		t.Cleanup(serving.Wait)
		c := &bearerRig{ims: cluster, t: t, listener: network.Listen(address), clients: map[string]*rx.Client{}, sims: map[string]*aka.SIM{}}
		c.pcrf = rxtest.Start(t, c.listener, "first.ims.test", "next.ims.test")
		for _, node := range []string{"first", "next"} {
			client := rx.NewClient(node, diameter.Config{
				Host: "ims.test", Realm: "ims.test", Dial: network.Dialer("10.9.0.2"), Watchdog: 20 * time.Second,
				Peers: []diameter.Peer{{Host: rxtest.Host, Role: rx.Role, Connect: []string{address}}},
			})
			c.clients[node] = client
			serving.Go(func() { _ = client.Serve(t.Context(), role.Process{}) })
		}
		c.startRx = func(p *pcscf.CSCF, e *cscftest.Engine, process string) {
			client := c.clients["first"]
			if strings.HasPrefix(process, successor) {
				client = c.clients["next"]
			}
			group, _ := c.State().Group(e.Group)
			begins := time.Now().Add(time.Millisecond)
			p.StartRx(role.Env{
				Host: e, Group: group, Store: e.Store(), Do: e.Do, Query: e.Query,
				Trace: func(*trace.Message) {}, Serving: func() bool { return time.Now().After(begins) },
			}, client)
		}
		c.start(state.PCSCF, 0)
		c.start(state.PCSCF, 1)
		c.dave, c.erin = c.handset("dave", 4), c.handset("erin", 5)
		c.Sleep(2 * time.Second)
		test(t, c)
		c.wantBearers()
		for _, g := range groups[state.PCSCF] {
			c.Store.Range(g, func(r ha.Record) bool {
				if strings.HasPrefix(r.Key, "rx/session/") {
					t.Errorf("group %d still has %s", g, r.Key)
				}
				return true
			})
		}
	})
}

func (c *bearerRig) handset(user string, host int) *cscftest.Phone {
	if c.sims[user] == nil {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		c.sims[user] = c.card(user)
	}
	p := c.NewPhone("a", fmt.Sprintf("192.0.2.%d:5060", host), user, "sip:"+user+"@ims.test")
	c.registerFor(p, "3600")
	return p
}

// erinsOtherHandset gives erin a password too, or else her SIM's new contact would replace the first.
func (c *bearerRig) erinsOtherHandset() *cscftest.Phone {
	both, _ := c.State().Subscriber("erin")
	alice, _ := c.State().Subscriber("alice")
	both.HA1 = alice.HA1
	c.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{both}}})
	return c.handset("erin", 6)
}

func (c *bearerRig) registerFor(p *cscftest.Phone, seconds string) {
	p.Send(p.RegisterRequest(`Authorization: Digest username="` + p.IMPI + `", realm="ims.test", uri="sip:ims.test", nonce="", response="", algorithm=AKAv1-MD5`))
	m := answerBySIM(c.t, p, c.sims[p.IMPI], p.Expect(401, "REGISTER"))
	m.Set(sipmsg.Expires, seconds)
	p.Send(m)
	p.ResponsesFirst()
	p.Expect(200, "REGISTER")
}

// wantBearers compares the PCRF's streams, each as "PHONE:PORT FAR:PORT STATUS" with the last byte of the addresses.
func (c *bearerRig) wantBearers(want ...string) {
	c.t.Helper()
	c.Settle()
	var got []string
	for _, s := range c.pcrf.Sessions() {
		for component := range s.All(diameter.MediaComponentDescription) {
			rule := component.Group().Group(diameter.MediaSubComponent).Text(diameter.FlowDescription)
			f := strings.Fields(strings.ReplaceAll(rule, "192.0.2.", ""))
			status := []string{"uplink", "downlink", "enabled", "disabled", "removed"}[component.Group().Uint32(diameter.FlowStatus)]
			got = append(got, fmt.Sprintf("%s:%s %s:%s %s", f[7], f[8], f[4], f[5], status))
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("the PCRF has %q, want %q", got, want)
	}
}

func (c *bearerRig) wantBoth() {
	c.t.Helper()
	c.wantBearers("4:4000 5:4000 enabled", "5:4000 4:4000 enabled")
}

func (c *bearerRig) talk() trunkCall { return answers(c.dave, c.erin, offers(c.dave, erinsURI)) }

func (c *bearerRig) set(name, value string) {
	c.Apply(state.Command{Set: &state.Set{Name: name, Value: value}})
}

func (c *bearerRig) send(aar rxtest.Request, command diameter.Command, avp diameter.AVP, want diameter.Result) {
	c.t.Helper()
	if got, err := c.pcrf.Send(c.t.Context(), aar, command, avp); got != want {
		c.t.Fatalf("got %v, %v, want %v", got, err, want)
	}
	c.Sleep(100 * time.Millisecond)
}

func (c *bearerRig) abort(i int) {
	c.t.Helper()
	c.send(c.pcrf.Sessions()[i], diameter.AbortSession, diameter.AbortCause.Uint32(0), diameter.Success)
}

func (c *bearerRig) bothGetBye(cause string) {
	c.t.Helper()
	getsBye(c.t, c.dave, cause)
	getsBye(c.t, c.erin, cause)
}

func (c *bearerRig) wantFailure(event, text string) {
	c.t.Helper()
	n, why, alarm := c.p[0].Stats().Counters[event], c.p[0].Refused("dave").Why, c.clients["first"].Status().BearerFailure
	if n != 1 || !strings.Contains(why, text) || !strings.Contains(alarm, text) {
		c.t.Errorf("%s is %d, the refusal %q and the alarm %q; want %q", event, n, why, alarm, text)
	}
}

// reoffer has dave make an offer inside a dialog, and erin respond.
func (c *bearerRig) reoffer(request *sipmsg.Message, status int, answer string) {
	c.t.Helper()
	c.dave.Send(request)
	c.erin.Send(withAudio(c.erin.Response(c.erin.Expect(0, request.Method()), status), c.erin, answer))
	if resp := c.dave.Expect(status, request.Method()); request.Method() == "INVITE" {
		ack := cscftest.AckOf(request, resp)
		ack.Set(sipmsg.ViaHeader, "SIP/2.0/UDP 192.0.2.4:5060;branch=z9hG4bKack"+fmt.Sprint(len(c.pcrf.Requests())))
		c.dave.Send(ack)
		c.erin.Expect(0, "ACK")
	}
}

func (c *bearerRig) cancelled(p *cscftest.Phone, invite *sipmsg.Message) {
	c.t.Helper()
	p.Answer(p.Expect(0, "CANCEL"), 200)
	p.Answer(invite, 487)
}

// relayIn returns the end of a line of wantBearers, from relayed SDP.
func (c *bearerRig) relayIn(m *sipmsg.Message) string {
	s, err := offer.Parse(m.Body())
	if err != nil || s.Media[0].Port == 4000 {
		c.t.Fatalf("not relayed: %v\n%s", err, m.Body())
	}
	return fmt.Sprintf("%v:%d enabled", s.Media[0].Addr, s.Media[0].Port)
}

func withAudioPort(m *sipmsg.Message, p *cscftest.Phone, port string) *sipmsg.Message {
	m.SetBody("application/sdp", bytes.Replace(withAudio(m, p, "").Body(), []byte("4000"), []byte(port), 1))
	return m
}

func TestBearersFollowOfferAndAnswer(t *testing.T) {
	runBearers(t, "183, PRACK and UPDATE count, and a repeat in the 200 does not", func(t *testing.T, c *bearerRig) {
		sent := offers(c.dave, erinsURI)
		c.wantBearers()
		got, progress := earlyMedia(c.dave, c.erin)
		c.wantBoth()
		c.reoffer(withAudioPort(c.dave.InDialog("PRACK", sent, progress), c.dave, "4002"), 200, "")
		c.wantBearers("4:4002 5:4000 enabled", "5:4000 4:4002 enabled")
		c.reoffer(withAudioPort(c.dave.InDialog("UPDATE", sent, progress), c.dave, "4004"), 200, "")
		c.reoffer(withAudioPort(c.dave.InDialog("UPDATE", sent, progress), c.dave, "4006"), 488, "")
		c.erin.Send(withAudio(c.erin.Response(got, 200), c.erin, ""))
		c.wantBearers("4:4004 5:4000 enabled", "5:4000 4:4004 enabled")
		trunkCall{sent: sent, ok: c.dave.Expect(200, "INVITE")}.end(c.dave, c.erin)
		if n := len(c.pcrf.Requests()); n != 8 {
			t.Errorf("got %d requests, want three AARs and an STR for each side", n)
		}
	})
	runBearers(t, "a hold with music leads the bearers to the relay and back", func(t *testing.T, c *bearerRig) {
		k := c.talk()
		hold := withAudio(c.dave.InDialog("INVITE", k.sent, k.ok), c.dave, "a=sendonly\r\n")
		c.dave.Send(hold)
		got := c.erin.Expect(0, "INVITE")
		c.erin.Send(withAudio(c.erin.Response(got, 200), c.erin, "a=recvonly\r\n"))
		ok := c.dave.Expect(200, "INVITE")
		c.wantBearers("4:4000 "+strings.Replace(c.relayIn(ok), "enabled", "uplink", 1), "5:4000 "+strings.Replace(c.relayIn(got), "enabled", "downlink", 1))
		c.reoffer(withAudio(c.dave.InDialog("INVITE", k.sent, k.ok), c.dave, ""), 200, "")
		c.wantBoth()
		k.end(c.dave, c.erin)
	})
	runBearers(t, "hold and resume without the relay", func(t *testing.T, c *bearerRig) {
		c.set(state.MediaRelaySetting, state.RelayNever)
		k := c.talk()
		c.reoffer(withAudio(c.dave.InDialog("INVITE", k.sent, k.ok), c.dave, "a=inactive\r\n"), 200, "a=inactive\r\n")
		c.wantBearers("4:4000 5:4000 disabled", "5:4000 4:4000 disabled")
		c.reoffer(withAudio(c.dave.InDialog("INVITE", k.sent, k.ok), c.dave, ""), 200, "")
		c.wantBoth()
		k.end(c.dave, c.erin)
	})
	for method, status := range map[string]int{"ACK": 200, "PRACK": 183} {
		runBearers(t, "a late offer is answered in "+method, func(t *testing.T, c *bearerRig) {
			sent := c.dave.Call("INVITE", erinsURI)
			got := c.erin.Expect(0, "INVITE")
			c.erin.Send(withAudio(c.erin.Response(got, status), c.erin, ""))
			c.wantBearers()
			resp := c.dave.Expect(status, "INVITE")
			c.dave.Send(withAudio(c.dave.InDialog(method, sent, resp), c.dave, ""))
			c.wantBoth()
			c.erin.Send(withAudio(c.erin.Response(got, 200), c.erin, ""))
			c.wantBoth()
			c.dave.Send(c.dave.InDialog("BYE", sent, resp))
		})
	}
	runBearers(t, "the far end is the relay", func(t *testing.T, c *bearerRig) {
		c.set(state.MediaRelaySetting, state.RelayAlways)
		k := c.talk()
		c.wantBearers("4:4000 "+c.relayIn(k.ok), "5:4000 "+c.relayIn(k.got))
		k.end(c.dave, c.erin)
	})
	runBearers(t, "a second try with more codecs is the offer", func(t *testing.T, c *bearerRig) {
		c.set(state.MediaRelaySetting, state.RelayAlways)
		sent := offers(c.dave, erinsURI)
		c.erin.Answer(c.erin.Expect(0, "INVITE"), 488)
		c.erin.Expect(0, "ACK")
		got, progress := earlyMedia(c.dave, c.erin)
		c.wantBearers("4:4000 "+c.relayIn(progress), "5:4000 "+c.relayIn(got))
		c.dave.Cancel(sent)
		c.cancelled(c.erin, got)
	})
	runBearers(t, "the fork that answers keeps its bearer", func(t *testing.T, c *bearerRig) {
		other := c.erinsOtherHandset()
		sent := offers(c.dave, erinsURI)
		got, _ := earlyMedia(c.dave, c.erin)
		loses, _ := earlyMedia(c.dave, other)
		c.wantBearers("4:4000 6:4000 enabled", "5:4000 4:4000 enabled", "6:4000 4:4000 enabled")
		early := c.pcrf.Sessions()[0]
		c.erin.Answer(got, 200)
		c.cancelled(other, loses)
		if c.wantBoth(); early.Uint32(diameter.SIPForkingIndication) != 1 || c.pcrf.Sessions()[0].Has(diameter.SIPForkingIndication) {
			t.Errorf("only the first must indicate forking:\n%v\n%v", early, c.pcrf.Sessions()[0])
		}
		trunkCall{sent: sent, ok: c.dave.Expect(200, "INVITE")}.end(c.dave, c.erin)
	})
	runBearers(t, "a phone with a password gets none, even if its user has a SIM", func(t *testing.T, c *bearerRig) {
		both, _ := c.State().Subscriber("alice")
		card, _ := c.State().Subscriber("dave")
		both.AKA = card.AKA
		c.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{both}}})
		for _, p := range []*cscftest.Phone{c.bob(), c.alice()} {
			p.Register()
			c.failOverAll()
			c.Sleep(time.Second)
			k := answers(p, c.erin, offers(p, erinsURI))
			c.wantBearers(fmt.Sprintf("5:4000 %d:4000 enabled", p.Addr.Addr().As4()[3]))
			k.end(p, c.erin)
		}
	})
}

func TestEveryEndOfACallReleasesItsBearers(t *testing.T) {
	for _, failover := range []string{"", ", after a failover"} {
		interlude := func(c *bearerRig) {
			if failover != "" {
				c.failOverAll()
				c.Sleep(100 * time.Millisecond)
			}
			c.wantBoth()
			for _, s := range c.pcrf.Sessions() {
				if moved := s.Origin == "next.ims.test"; moved != (failover != "") || !strings.HasPrefix(s.Session, "first.") {
					c.t.Errorf("the last AAR is\n%v", s)
				}
			}
			for m, ok := c.erin.Take(); ok; m, ok = c.erin.Take() { // a successor repeats a pending INVITE
				c.erin.Send(withAudio(c.erin.Response(m, 183), c.erin, ""))
			}
		}
		for name, end := range map[string]func(c *bearerRig, k trunkCall){
			"the caller hangs up": func(c *bearerRig, k trunkCall) { k.end(c.dave, c.erin) },
			"the callee hangs up": func(c *bearerRig, k trunkCall) { c.erin.Send(c.erin.InDialog("BYE", k.got, k.answer)) },
			"an operator ends it": func(c *bearerRig, k trunkCall) {
				c.Sleep(3 * time.Minute) // of audits
				c.wantBoth()
				release.Client(c.at(1).Query).End(c.t.Context(), c.State(), release.Order{CallID: k.sent.CallID(), Cause: release.Operator})
			},
			"the PCRF aborts it": func(c *bearerRig, _ trunkCall) {
				c.abort(1)
				c.bothGetBye(release.NoBearer)
			},
			"a handset de-registers": func(c *bearerRig, _ trunkCall) {
				c.registerFor(c.dave, "0")
				getsBye(c.t, c.erin, release.Deregistered)
			},
			"a BYE is lost": func(c *bearerRig, k trunkCall) {
				c.Isolate(4, true)
				c.dave.Send(c.dave.InDialog("BYE", k.sent, k.ok))
				c.Sleep(40 * time.Second)
				c.wantBearers("5:4000 4:4000 enabled")
				c.Sleep(3 * time.Minute)
			},
		} {
			runBearers(t, name+failover, func(t *testing.T, c *bearerRig) {
				k := c.talk()
				interlude(c)
				end(c, k)
			})
		}
		for name, end := range map[string]func(c *bearerRig, sent, got *sipmsg.Message){
			"the caller cancels": func(c *bearerRig, sent, got *sipmsg.Message) {
				c.dave.Cancel(sent)
				c.cancelled(c.erin, got)
			},
			"the callee ignores the CANCEL": func(c *bearerRig, sent, _ *sipmsg.Message) {
				c.dave.Cancel(sent)
				c.Sleep(33 * time.Second)
			},
			"the callee declines": func(c *bearerRig, _, got *sipmsg.Message) { c.erin.Answer(got, 603) },
			"nobody answers":      func(c *bearerRig, _, _ *sipmsg.Message) { c.Sleep(4 * time.Minute) },
			"the PCRF aborts the ringing caller": func(c *bearerRig, _, got *sipmsg.Message) {
				c.abort(0)
				c.cancelled(c.erin, got)
			},
		} {
			runBearers(t, name+failover, func(t *testing.T, c *bearerRig) {
				sent := offers(c.dave, erinsURI)
				got, _ := earlyMedia(c.dave, c.erin)
				interlude(c)
				end(c, sent, got)
			})
		}
		runBearers(t, "the STR waits for the PCRF"+failover, func(t *testing.T, c *bearerRig) {
			k := c.talk()
			c.listener.Frozen.Store(true)
			c.listener.Reset()
			c.Settle()
			if k.end(c.dave, c.erin); failover != "" {
				c.failOverAll()
			}
			c.Sleep(time.Minute)
			c.wantBoth()
			c.listener.Frozen.Store(false)
			c.Sleep(15 * time.Second)
		})
	}
	runBearers(t, "an ASR for one ringing phone leaves the other", func(t *testing.T, c *bearerRig) {
		other := c.erinsOtherHandset()
		sent := offers(c.dave, erinsURI)
		got, _ := earlyMedia(c.dave, other)
		c.abort(1)
		c.cancelled(other, got)
		k := answers(c.dave, c.erin, sent)
		c.Sleep(10 * time.Second)
		c.wantBoth()
		k.end(c.dave, c.erin)
	})
}

func TestAHandsetEndsOnlyItsOwnCalls(t *testing.T) {
	runBearers(t, "although it uses the Call-ID of another", func(_ *testing.T, c *bearerRig) {
		k, fred, bob := c.talk(), c.handset("fred", 6), c.bob()
		bob.Register()
		fred.Send(withAudio(fred.Request("INVITE", bob.AOR, "Call-ID: "+k.sent.CallID()), fred, ""))
		ringing, _ := earlyMedia(fred, bob)
		c.registerFor(fred, "0")
		c.cancelled(bob, ringing)
		c.erin.Silent()
		c.wantBoth()
		k.end(c.dave, c.erin)
	})
}

func TestAPCRFThatRefusesOrIsSilent(t *testing.T) {
	refuse := func(result diameter.Result) func(*bearerRig) { return func(c *bearerRig) { c.pcrf.Refuse(result) } }
	for _, tt := range []struct {
		event, text string
		fault       func(*bearerRig)
	}{
		{"bearer_not_authorized", "no PCC rule for QCI 1", refuse(diameter.ServiceNotAuthorized)},
		{"bearer_unknown_address", "no session for the address 192.0.2.", refuse(diameter.IPCANSessionNotAvailable)},
		{"bearer_refused", "5012 UNABLE_TO_COMPLY", refuse(diameter.UnableToComply)},
		{"bearer_unanswered", "does not answer", func(c *bearerRig) { c.pcrf.Silence(true) }},
		{"bearer_no_pcrf", "no PCRF is connected", func(c *bearerRig) { c.listener.Frozen.Store(true); c.listener.Reset(); c.Settle() }},
	} {
		runBearers(t, "the call goes on: "+tt.text, func(t *testing.T, c *bearerRig) {
			tt.fault(c)
			k := c.talk()
			c.Sleep(30 * time.Second)
			c.wantFailure(tt.event, tt.text)
			c.pcrf.Silence(false)
			c.listener.Frozen.Store(false)
			if refused := len(c.pcrf.Requests()) > 0; !refused {
				c.Sleep(20 * time.Second)
				c.wantBoth()
			}
			k.end(c.dave, c.erin)
		})
		runBearers(t, "a bearer is required: "+tt.text, func(t *testing.T, c *bearerRig) {
			c.set(rx.RequiredSetting, "on")
			tt.fault(c)
			bob := c.bob()
			bob.Register()
			offers(c.dave, "sip:bob@ims.test")
			got, _ := earlyMedia(c.dave, bob)
			c.Sleep(7 * time.Second)
			wantText(t, bob.Expect(0, "CANCEL"), release.NoBearer)
			bob.Answer(got, 487)
			c.pcrf.Silence(false)
			c.Sleep(20 * time.Second)
		})
	}
	runBearers(t, "audio keeps its bearer when video is refused", func(t *testing.T, c *bearerRig) {
		c.set(rx.RequiredSetting, "on")
		k := c.talk()
		c.pcrf.Decide(func(r rxtest.Request) diameter.Result {
			return map[bool]diameter.Result{true: diameter.Success, false: diameter.ServiceNotAuthorized}[len(r.Flows) == 4]
		})
		const video = "m=video 4002 RTP/AVP 34\r\n"
		c.reoffer(withAudio(c.dave.InDialog("UPDATE", k.sent, k.ok), c.dave, video), 200, video)
		c.wantBoth()
		c.wantFailure("bearer_video_refused", "QCI 2")
		k.end(c.dave, c.erin)
	})
	runBearers(t, "a call that begins with video gets filters for its audio, also after they change", func(t *testing.T, c *bearerRig) {
		var noted, installed sync.Map                          // the first filter of each session
		c.pcrf.Decide(func(r rxtest.Request) diameter.Result { // as Open5GS without a rule for QCI 2
			before, _ := noted.Swap(r.Session, r.Flows[0])
			if len(r.Flows) > 4 {
				return diameter.ServiceNotAuthorized
			}
			if before != r.Flows[0] {
				installed.Store(r.Session, r.Flows[0])
			}
			return diameter.Success
		})
		wantFilters := func(bearers ...string) {
			t.Helper()
			c.wantBearers(bearers...)
			for _, s := range c.pcrf.Sessions() {
				if got, _ := installed.Load(s.Session); got != s.Flows[0] {
					t.Errorf("the gateway has the filter %v, want %s", got, s.Flows[0])
				}
			}
		}
		const video = "m=video 4002 RTP/AVP 34\r\n"
		sent := withAudio(c.dave.Request("INVITE", erinsURI), c.dave, video)
		c.dave.Send(sent)
		c.erin.Send(withAudio(c.erin.Response(c.erin.Expect(0, "INVITE"), 200), c.erin, video))
		ok := c.dave.Expect(200, "INVITE")
		wantFilters("4:4000 5:4000 enabled", "5:4000 4:4000 enabled")
		c.wantFailure("bearer_video_refused", "QCI 2")
		update := withAudio(c.dave.InDialog("UPDATE", sent, ok), c.dave, video)
		update.SetBody("application/sdp", bytes.Replace(update.Body(), []byte("4000"), []byte("4004"), 1))
		c.reoffer(update, 200, video)
		wantFilters("4:4004 5:4000 enabled", "5:4000 4:4004 enabled")
		trunkCall{sent: sent, ok: ok}.end(c.dave, c.erin)
	})
	runBearers(t, "a RAR reports a lost bearer", func(t *testing.T, c *bearerRig) {
		c.talk()
		aar := c.pcrf.Sessions()[0]
		c.send(aar, diameter.ReAuth, diameter.SpecificAction.Uint32(1), diameter.Success)
		c.send(aar, diameter.ReAuth, diameter.SpecificAction.Uint32(9), diameter.Success)
		c.wantFailure("bearer_lost", "eNodeB")
		c.wantBoth()
		c.set(rx.RequiredSetting, "on")
		c.send(aar, diameter.ReAuth, diameter.SpecificAction.Uint32(4), diameter.Success)
		c.bothGetBye(release.NoBearer)
		c.send(aar, diameter.ReAuth, diameter.SpecificAction.Uint32(4), diameter.UnknownSessionID)
	})
	runBearers(t, "an STR is given up after an hour, and the alarm has ended", func(t *testing.T, c *bearerRig) {
		c.pcrf.Silence(true)
		c.talk().end(c.dave, c.erin)
		c.Sleep(61 * time.Minute)
		if n, alarm := c.p[0].Stats().Counters["bearer_abandoned"], c.clients["first"].Status().BearerFailure; n != 1 || alarm != "" {
			t.Errorf("%d are abandoned, and the alarm is %q", n, alarm)
		}
	})
	runBearers(t, "a phone's sessions are limited", func(t *testing.T, c *bearerRig) {
		var calls []trunkCall
		for range 65 {
			calls = append(calls, c.talk())
		}
		c.wantFailure("bearer_over_limit", "too many")
		for _, k := range calls {
			k.end(c.dave, c.erin)
		}
	})
}
