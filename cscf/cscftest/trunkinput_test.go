package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

var relayedTrunk = state.Trunk{User: "account", Password: "secret", Relay: state.RelayAlways}

const relayAddress = "c=IN IP4 127.0.0."

// runRelayed has a user and a relayed trunk. No channel, session or stored call may be left.
func runRelayed(t *testing.T, name string, test func(t *testing.T, c *ims, alice, provider *Phone)) {
	runTrunks(t, name, func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, relayedTrunk)
		registered(alice)
		test(t, c, alice, provider)
		c.Sleep(2 * time.Minute)
		c.takeRecords()
		c.wantNoTrunkCalls(t)
	})
}

func offers(p *Phone, uri string, headers ...string) *sipmsg.Message {
	invite := withAudio(p.Request("INVITE", uri, headers...), p, "")
	p.Send(invite)
	return invite
}

// earlyMedia returns the INVITE as the callee sees it, and the 183 as the caller does.
func earlyMedia(caller, callee *Phone) (got, progress *sipmsg.Message) {
	got = callee.Expect(0, "INVITE")
	callee.Send(withAudio(callee.Response(got, 183), callee, ""))
	return got, caller.Expect(183, "INVITE")
}

func dropLastRoute(m *sipmsg.Message) {
	routes := slices.Collect(m.Elements(sipmsg.Route))
	m.Set(sipmsg.Route, strings.Join(routes[:len(routes)-1], ", "))
}

func TestATrunkCallEndsWithItsRecord(t *testing.T) {
	for name, spoil := range map[string]func(*sipmsg.Message){
		"a short route":     dropLastRoute,
		"one hop":           func(m *sipmsg.Message) { m.Set(sipmsg.MaxForwards, "1") },
		"two hops":          func(m *sipmsg.Message) { m.Set(sipmsg.MaxForwards, "2") },
		"a long Contact":    func(m *sipmsg.Message) { m.Add(sipmsg.Contact, "<sip:"+strings.Repeat("a", 8000)+"@b>") },
		"an unknown option": func(m *sipmsg.Message) { m.Add(sipmsg.Require, "unknown") },
	} {
		runRelayed(t, "a BYE with "+name, func(t *testing.T, c *ims, alice, provider *Phone) {
			k := answers(alice, provider, offers(alice, outside))
			bye := alice.InDialog("BYE", k.sent, k.ok)
			spoil(bye)
			alice.Send(bye)
			if m, ok := provider.Take(); ok {
				provider.Answer(wantText(t, m, "Require"), 420)
			}
			c.Sleep(4 * time.Second)
			provider.Answer(wantText(t, provider.Expect(0, "BYE"), "!Require"), 200)
		})
	}
	runRelayed(t, "a correct BYE is the only one", func(t *testing.T, c *ims, alice, provider *Phone) {
		k := answers(alice, provider, offers(alice, outside))
		alice.Send(alice.InDialog("BYE", k.sent, k.ok))
		provider.Answer(provider.Expect(0, "BYE"), 200)
		wantText(t, alice.Expect(200, "BYE"), "!Bellwether-")
		c.Sleep(time.Minute)
		provider.Silent()
	})
	runRelayed(t, "an early BYE with a short route", func(_ *testing.T, c *ims, alice, provider *Phone) {
		invite := offers(alice, outside)
		got, progress := earlyMedia(alice, provider)
		bye := alice.InDialog("BYE", invite, progress)
		dropLastRoute(bye)
		alice.Send(bye)
		provider.Answer(got, 200)
		c.Sleep(4 * time.Second)
		provider.Expect(0, "BYE")
	})
	runRelayed(t, "the answer comes after an early BYE", func(_ *testing.T, _ *ims, alice, provider *Phone) {
		invite := offers(alice, outside)
		got, progress := earlyMedia(alice, provider)
		alice.Send(alice.InDialog("BYE", invite, progress))
		for m, ok := provider.Take(); ok; m, ok = provider.Take() {
			provider.Answer(m, 200)
		}
		provider.Answer(got, 200)
	})
	runRelayed(t, "only the phone has a session timer", func(t *testing.T, c *ims, alice, provider *Phone) {
		timer := []string{"Supported: timer", "Session-Expires: 1800"}
		k := answers(alice, provider, offers(alice, outside, timer...))
		wantText(t, k.ok, "1800;refresher=uac")
		c.Sleep(5 * time.Minute)
		alice.Send(alice.InDialog("UPDATE", k.sent, k.ok, timer...))
		provider.Answer(provider.Expect(0, "UPDATE"), 200)
		c.Sleep(30 * time.Minute)
		provider.Silent()
		c.Sleep(30 * time.Second)
		provider.Expect(0, "BYE")
	})
	runRelayed(t, "the cluster's own BYE is lost in a failover", func(_ *testing.T, c *ims, alice, provider *Phone) {
		answers(alice, provider, offers(alice, outside), "Session-Expires: 90;refresher=uas")
		c.Sleep(2 * time.Minute)
		alice.Answer(alice.Expect(0, "BYE"), 200)
		provider.Drain()
		c.at(1).Die()
		c.lives(successor, true, 1)
		c.Sleep(3 * time.Second)
		provider.Expect(0, "BYE")
		alice.Silent()
	})
	runRelayed(t, "the caller never acknowledges the answer", func(_ *testing.T, c *ims, alice, provider *Phone) {
		offers(alice, outside)
		provider.Answer(provider.Expect(0, "INVITE"), 200)
		c.Sleep(39 * time.Second)
		provider.Silent()
		c.Sleep(time.Second)
		provider.Expect(0, "BYE")
	})
	runRelayed(t, "the call outlasts the registration", func(t *testing.T, c *ims, alice, provider *Phone) {
		k := answers(alice, provider, offers(alice, outside))
		c.Sleep(4 * time.Hour)
		provider.Silent()
		provider.Send(provider.InDialog("BYE", k.got, k.answer))
		c.Sleep(time.Minute)
		if records := c.takeRecords(); len(records) != 1 || records[0].Duration < 4*3600 {
			t.Errorf("call records %+v, want one of 4 hours", records)
		}
	})
	runRelayed(t, "the trunk is removed", func(t *testing.T, c *ims, alice, provider *Phone) {
		k := answers(alice, provider, offers(alice, outside))
		c.Apply(state.Command{DialPlan: &state.DialPlanChange{RemoveRoutes: []state.Route{*c.State().OutgoingRoutes("+")[0]}}})
		c.Apply(state.Command{DialPlan: &state.DialPlanChange{RemoveTrunk: "t1"}})
		c.Sleep(2 * time.Second)
		k.released(t, alice, provider, "trunk removed")
	})
	runRelayed(t, "a transfer's target answers without a tag", func(t *testing.T, c *ims, alice, provider *Phone) {
		bob := c.bob()
		registered(bob)
		k := answers(alice, provider, offers(alice, outside))
		alice.Send(alice.InDialog("OPTIONS", k.sent, k.ok)) // the SDP in its response is not the session's
		provider.Send(withAudio(provider.Response(provider.Expect(0, "OPTIONS"), 200), provider, ""))
		alice.Send(alice.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@ims.test>"))
		alice.Send(alice.InDialog("BYE", k.sent, k.ok))
		ok := bob.Response(wantText(t, bob.Expect(0, "INVITE"), relayAddress), 200)
		ok.Set(sipmsg.To, "<sip:bob@ims.test>")
		alice.Drain()
		bob.Send(ok)
		alice.Answer(pastNotifies(alice, "INVITE"), 486) // the recall
		provider.Expect(0, "BYE")
	})
}

func TestUnusualTrunkAnswers(t *testing.T) {
	runRelayed(t, "a challenge after early media", func(_ *testing.T, _ *ims, alice, provider *Phone) {
		invite := offers(alice, outside)
		got, _ := earlyMedia(alice, provider)
		provider.Answer(got, 407, "Proxy-Authenticate: "+trunkChallenge)
		provider.Expect(0, "ACK")
		answers(alice, provider, invite).end(alice, provider)
	})
	runRelayed(t, "a failure after early media", func(t *testing.T, c *ims, alice, provider *Phone) {
		second, invite := c.trunk(2, relayedTrunk), offers(alice, outside)
		got, progress := earlyMedia(alice, provider)
		provider.Answer(got, 500)
		k := answers(alice, second, invite)
		wantText(t, k.ok, relayAddress, "!"+progress.ToTag())
		k.end(alice, second)
	})
	runRelayed(t, "a 200 without a tag", func(_ *testing.T, _ *ims, alice, provider *Phone) {
		invite := offers(alice, outside)
		ok := provider.Response(provider.Expect(0, "INVITE"), 200)
		ok.Set(sipmsg.To, "<"+outside+">")
		provider.Send(ok)
		isRefused(alice, invite, 502)
	})
	runRelayed(t, "an offer in the 200", func(t *testing.T, _ *ims, alice, provider *Phone) {
		k := trunkCall{sent: alice.Call("INVITE", outside)}
		provider.Send(withAudio(provider.Response(provider.Expect(0, "INVITE"), 200), provider, ""))
		k.ok = wantText(t, alice.Expect(200, "INVITE"), relayAddress)
		alice.Send(withAudio(alice.InDialog("ACK", k.sent, k.ok), alice, ""))
		wantText(t, provider.Expect(0, "ACK"), relayAddress)
		k.end(alice, provider)
	})
}

func (c *ims) set(name, value string) {
	c.Apply(state.Command{Set: &state.Set{Name: name, Value: value}})
}

func TestOnlyAPublicTrunkSeesThePublicAddress(t *testing.T) {
	for server, want := range map[string]string{"198.51.100.7:5060": "203.0.113.5:5060", "10.1.1.1:5060": "127.0.0.1:5060"} {
		runTrunks(t, server, func(t *testing.T, c *ims) {
			c.set(state.MediaPublicSetting, "127.0.0.1=203.0.113.5")
			alice, peer := c.alice(), c.NewPhone("a", server, "", outside)
			c.trunk(1, state.Trunk{Server: "sip:" + server})
			registered(alice)
			alice.Call("INVITE", outside)
			wantText(t, rejects(peer, 486), "@"+want+";line=t1")
			if got := c.trunkReport("").Trunks[0].Local.String(); got != want {
				t.Errorf("the address for the provider is %s, want %s", got, want)
			}
		})
	}
}

func TestTrunkCallsWithoutMediaPorts(t *testing.T) {
	for _, policy := range []string{state.RelayNever, state.RelayAlways} {
		runTrunks(t, "phones are relayed "+policy, func(t *testing.T, c *ims) {
			alice, provider := c.alice(), c.trunk(1, relayedTrunk)
			bob := c.bob()
			registered(alice, bob)
			c.incoming(state.Route{Users: []string{alice.AOR}})
			c.set(state.MediaPortsSetting, fmt.Sprint("10000-", 10000+4*200-1))
			c.set(state.MediaRelaySetting, state.RelayNever)
			for range 198 {
				answers(provider, alice, offers(provider, "tel:"+mainNumber))
			}
			c.set(state.MediaRelaySetting, policy)
			isRefused(bob, offers(bob, outside), 503)
			isRefused(provider, offers(provider, "tel:"+mainNumber), 503)
			if policy == state.RelayAlways {
				isRefused(bob, offers(bob, alice.AOR), 503)
			}
			sos := func() *sipmsg.Message { return answers(alice, provider, offers(alice, "sip:112@ims.test")).got }
			wantText(t, sos(), relayAddress)
			sos()
			wantText(t, sos(), "c=IN IP4 192.0.2.1")
		})
	}
}

func TestEmergencyTrunkCalls(t *testing.T) {
	runRelayed(t, "any refusal is followed by the next trunk", func(_ *testing.T, c *ims, alice, provider *Phone) {
		second, invite := c.trunk(2, relayedTrunk), offers(alice, "sip:112@ims.test")
		rejects(provider, 404)
		answers(alice, second, invite).end(alice, second)
	})
	runTrunks(t, "the call waits for the addresses of a new trunk", func(_ *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		release := c.HoldProposals()
		provider, invite := c.trunk(1, state.Trunk{}), offers(alice, "sip:112@ims.test")
		release()
		c.Sleep(200 * time.Millisecond)
		answers(alice, provider, invite).end(alice, provider)
	})
	runTrunks(t, "the wait ends when DNS times out", func(_ *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		c.dns.down.Store(true)
		c.trunk(1, state.Trunk{Server: "sip:provider.test"})
		invite := offers(alice, "sip:112@ims.test")
		c.Sleep(6 * time.Second)
		isRefused(alice, invite, 502)
	})
}
