package cscftest_test

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// order is bellwether call hangup.
func (c *ims) order(t *testing.T, o release.Order, ended, spared int) {
	t.Helper()
	c.Settle()
	o.Cause = release.Operator
	if r, failed := release.Client(c.at(2).Query).End(t.Context(), c.State(), o); len(r.Ended) != ended || len(r.Emergency) != spared || len(r.Kept)+len(failed) > 0 {
		t.Fatalf("%+v: %+v, failed %v", o, r, failed)
	}
}

func (c *ims) failOverAll() {
	c.Settle()
	all := []state.GroupID{1, 3, 4, 6}
	for _, g := range all {
		c.at(g).Die()
	}
	c.lives(successor, true, all...)
}

// getsBye answers a BYE with a cause. Nothing else may have come but its retransmissions.
func getsBye(t *testing.T, p *cscftest.Phone, cause string) *sipmsg.Message {
	t.Helper()
	bye := wantText(t, p.Expect(0, "BYE"), cause, "!Bellwether-", "!Route:")
	p.Answer(bye, 200)
	for m, ok := p.Take(); ok; m, ok = p.Take() {
		if transactionOf(m) != transactionOf(bye) {
			t.Errorf("after the BYE came:\n%s", m.Bytes())
		}
	}
	return bye
}

// released checks that each party gets a BYE that is valid in its dialog.
func (k trunkCall) released(t *testing.T, caller, callee *cscftest.Phone, cause string) {
	t.Helper()
	if m := getsBye(t, caller, cause); m.ToTag() != k.sent.FromTag() || m.FromTag() != k.ok.ToTag() || "<"+m.RequestURI()+">" != caller.Contact {
		t.Errorf("the caller got:\n%s", m.Bytes())
	}
	if m := getsBye(t, callee, cause); m.ToTag() != k.answer.ToTag() || m.FromTag() != k.got.FromTag() || cseqOf(m) <= cseqOf(k.got) {
		t.Errorf("the callee got:\n%s", m.Bytes())
	}
}

// wantCause checks that no call is listed, and that the one new record has a cause.
func (c *ims) wantCause(t *testing.T, cause string) {
	t.Helper()
	c.Sleep(3 * time.Second)
	if r := c.takeRecords(); len(r) != 1 || r[0].Reason != cause || r[0].Status == 200 && r[0].EndedBy != cdr.Network {
		t.Errorf("call records %+v, want one with %s", r, cause)
	}
	if calls := slices.Concat(c.s[0].Calls(), c.s[1].Calls()); len(calls) > 0 {
		t.Errorf("still listed: %+v", calls)
	}
	c.wantTrunks(t)
}

func (c *ims) removeSubscriber(impi string) {
	c.Apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}})
	c.Sleep(time.Second)
}

func (c *ims) removeTrunk() {
	c.Apply(state.Command{DialPlan: &state.DialPlanChange{RemoveTrunk: "t1", RemoveRoutes: []state.Route{{Match: "+", Trunk: "t1", Priority: 1}}}})
	c.Sleep(time.Second)
}

// parties sets up a kind of call.
func (c *ims) parties(kind string, trunk state.Trunk) (caller, callee *cscftest.Phone, uri string) {
	alice, bob, carol, provider := c.alice(), c.bob(), c.carol(), c.trunk(1, trunk)
	registered(alice, bob, carol)
	switch kind {
	case "one S-CSCF":
		return alice, carol, carol.AOR
	case "outgoing":
		return alice, provider, outside
	case "incoming":
		c.incoming(state.Route{Users: []string{bob.AOR}})
		return provider, bob, "tel:" + mainNumber
	case "application server":
		c.setCriteria("bob", criterion(1, c.appServer(1).proxy(nil).uri(), required, termCase))
	}
	return alice, bob, bob.AOR
}

func TestTheNetworkEndsACall(t *testing.T) {
	type ending struct {
		name, cause string
		do          func(t *testing.T, c *ims, callID string)
	}
	for kind, users := range map[string][]string{
		"one S-CSCF": {"alice", "carol"}, "two S-CSCFs": {"alice", "bob"}, "application server": {"alice", "bob"}, "outgoing": {"alice"}, "incoming": {"bob"},
	} {
		endings := []ending{{"by Call-ID", release.Operator, func(t *testing.T, c *ims, id string) { c.order(t, release.Order{CallID: id}, 1, 0) }}}
		for _, user := range users {
			endings = append(endings,
				ending{"by " + user, release.Operator, func(t *testing.T, c *ims, _ string) { c.order(t, release.Order{IMPI: user}, 1, 0) }},
				ending{user + " is removed", release.SubscriberRemoved, func(_ *testing.T, c *ims, _ string) { c.removeSubscriber(user) }})
		}
		if len(users) == 1 {
			endings = append(endings,
				ending{"by trunk", release.Operator, func(t *testing.T, c *ims, _ string) { c.order(t, release.Order{Trunk: "t1"}, 1, 0) }},
				ending{"the trunk is removed", release.TrunkRemoved, func(_ *testing.T, c *ims, _ string) { c.removeTrunk() }})
		}
		for _, end := range endings {
			runTrunks(t, kind+", established before a failover, "+end.name, func(t *testing.T, c *ims) {
				caller, callee, uri := c.parties(kind, state.Trunk{})
				k := answers(caller, callee, caller.Call("INVITE", uri))
				c.failOverAll()
				c.order(t, release.Order{CallID: "other", IMPI: "other", Trunk: "other"}, 0, 0)
				c.order(t, release.Order{CallID: "other", IMPI: "other"}, 0, 0)
				end.do(t, c, k.sent.CallID())
				k.released(t, caller, callee, end.cause)
				c.wantCause(t, end.cause)
				c.Sleep(time.Minute)
				caller.Silent()
				callee.Silent()
			})
			runTrunks(t, kind+", ringing, "+end.name, func(t *testing.T, c *ims) {
				caller, callee, uri := c.parties(kind, state.Trunk{})
				invite, got := caller.Call("INVITE", uri), callee.Expect(0, "INVITE")
				callee.Answer(got, 180)
				caller.Expect(180, "INVITE")
				end.do(t, c, invite.CallID())
				callee.Answer(callee.Expect(0, "CANCEL"), 200)
				callee.Answer(got, 487)
				if m := caller.Next(); m.Status() != 487 && (kind != "incoming" || m.Status() != 480) { // no route is left
					t.Errorf("the caller got:\n%s", m.Bytes())
				}
				c.wantCause(t, end.cause)
			})
		}
	}
	runTrunks(t, "the ringing phone ignores the CANCEL", func(t *testing.T, c *ims) {
		alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
		invite := alice.Call("INVITE", uri)
		bob.Answer(bob.Expect(0, "INVITE"), 180)
		c.order(t, release.Order{CallID: invite.CallID()}, 1, 0)
		c.Sleep(10 * time.Second)
		c.wantCause(t, release.Operator)
	})
	runTrunks(t, "an answer crosses the CANCEL", func(t *testing.T, c *ims) {
		alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
		invite := alice.Call("INVITE", uri)
		c.order(t, release.Order{IMPI: "alice"}, 1, 0)
		answers(alice, bob, invite).released(t, alice, bob, release.Operator)
		c.wantCause(t, release.Operator)
	})
	runTrunks(t, "a successor sends the BYEs that did not leave, with the last CSeq and Contact", func(t *testing.T, c *ims) {
		alice, bob, uri := c.parties("two S-CSCFs", state.Trunk{})
		k := answers(alice, bob, alice.Call("INVITE", uri))
		update := alice.InDialog("UPDATE", k.sent, k.ok)
		alice.Contact = "<sip:moved@192.0.2.1>"
		update.Set(sipmsg.CSeq, "5000 UPDATE")
		update.Set(sipmsg.Contact, alice.Contact)
		alice.Send(update)
		k.got = bob.Expect(0, "UPDATE")
		bob.Answer(k.got, 200)
		alice.Expect(200, "UPDATE")
		c.Lose(func(_ transaction.Peer, m *sipmsg.Message) bool { return m.Method() == "BYE" })
		c.order(t, release.Order{IMPI: "alice"}, 1, 0)
		c.failOverAll()
		c.Lose(nil)
		c.Sleep(10 * time.Second)
		k.released(t, alice, bob, release.Operator)
		c.wantCause(t, release.Operator)
	})
	runTrunks(t, "a call to a mailbox", func(t *testing.T, c *ims) {
		alice, bob, _ := c.parties("two S-CSCFs", state.Trunk{})
		server := c.mediaServer(t)
		invite := alice.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		answers(alice, server, invite)
		c.order(t, release.Order{CallID: invite.CallID()}, 1, 0)
		getsBye(t, alice, release.Operator)
		server.Answer(server.Expect(0, "BYE"), 200)
		c.wantCause(t, release.Operator)
	})
	runTrunks(t, "a removed trunk challenges the BYE", func(t *testing.T, c *ims) {
		alice, provider, uri := c.parties("outgoing", state.Trunk{User: "account", Password: "secret"})
		answers(alice, provider, alice.Call("INVITE", uri))
		c.removeTrunk()
		provider.Answer(provider.Expect(0, "BYE"), 407, "Proxy-Authenticate: "+trunkChallenge)
		if !knowsPassword(getsBye(t, provider, release.TrunkRemoved), sipmsg.ProxyAuthorization) {
			t.Error("wrong credentials")
		}
	})
}

// transferOut has the caller of an outgoing call hand it to a target, and leave.
func (c *ims) transferOut(k trunkCall, caller, provider, target *cscftest.Phone) {
	caller.Send(caller.InDialog("REFER", k.sent, k.ok, "Refer-To: <"+target.AOR+">"))
	caller.Expect(202, "REFER")
	caller.Answer(caller.Expect(0, "NOTIFY"), 200)
	target.Send(withAudio(target.Response(target.Expect(0, "INVITE"), 200), target, ""))
	target.Expect(0, "ACK")
	provider.Send(withAudio(provider.Response(provider.Expect(0, "INVITE"), 200), provider, ""))
	provider.Expect(0, "ACK")
	caller.Answer(caller.Expect(0, "NOTIFY"), 200)
	caller.Send(caller.InDialog("BYE", k.sent, k.ok))
	caller.Expect(200, "BYE")
	c.Sleep(3 * time.Second)
	c.takeRecords()
}

func (c *ims) setLimits(calls, minutes string) {
	c.Apply(state.Command{Set: &state.Set{Name: state.MaxCallsSetting, Value: calls}})
	c.Apply(state.Command{Set: &state.Set{Name: state.MaxMinutesSetting, Value: minutes}})
}

func TestLimitsOfAUser(t *testing.T) {
	runTrunks(t, "they hold after a transfer and a failover", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
		registered(alice, bob)
		c.setLimits("1", "10")
		k := answers(alice, provider, offers(alice, outside))
		c.Sleep(5 * time.Minute)
		c.transferOut(k, alice, provider, bob)
		c.failOverAll()
		isRefused(alice, alice.Call("INVITE", outside), 403)
		answers(bob, provider, bob.Call("INVITE", outside)).end(bob, provider)
		answers(alice, provider, alice.Call("INVITE", "sip:112@ims.test")).end(alice, provider)
		c.Sleep(4*time.Minute + 50*time.Second)
		provider.Silent()
		c.takeRecords()
		c.Sleep(10 * time.Second)
		getsBye(t, provider, release.DurationLimit)
		getsBye(t, bob, release.DurationLimit)
		c.wantCause(t, release.DurationLimit)
		answers(alice, provider, alice.Call("INVITE", outside)).end(alice, provider)
	})
	runTrunks(t, "a user's own replace the settings, and a ringing call counts", func(t *testing.T, c *ims) {
		alice, provider, uri := c.parties("outgoing", state.Trunk{})
		c.setLimits("1", "1")
		c.Apply(state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "alice", MaxCalls: 2, MaxMinutes: state.Unlimited}}})
		answers(alice, provider, alice.Call("INVITE", uri))
		second := alice.Call("INVITE", uri)
		isRefused(alice, alice.Call("INVITE", uri), 403)
		rejects(provider, 486)
		isRefused(alice, second, 486)
		answers(alice, provider, alice.Call("INVITE", uri))
		c.Sleep(5 * time.Minute)
		c.order(t, release.Order{IMPI: "alice"}, 2, 0)
	})
	runTrunks(t, "a transferred call ends with the calls of the user who placed it", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
		registered(alice, bob)
		c.transferOut(answers(alice, provider, offers(alice, outside)), alice, provider, bob)
		c.order(t, release.Order{IMPI: "alice"}, 1, 0)
		getsBye(t, provider, release.Operator)
		getsBye(t, bob, release.Operator)
		c.wantCause(t, release.Operator)
	})
}

func TestNoLimitOrTimeoutEndsAnEmergencyCall(t *testing.T) {
	const sos = "sip:112@ims.test"
	runRelayed(t, "it outlasts limits, silence, session timer, registration and subscriber", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		c.setLimits("1", "1")
		k := answers(alice, provider, offers(alice, sos), "Session-Expires: 90;refresher=uas")
		c.relayFor(t, 20*time.Minute, false, false)
		c.failOverAll()
		c.order(t, release.Order{IMPI: "alice"}, 0, 1)
		c.order(t, release.Order{Trunk: "t1"}, 0, 1)
		c.order(t, release.Order{CallID: k.sent.CallID()}, 0, 1)
		c.removeSubscriber("alice")
		c.Sleep(13 * time.Hour)
		c.failOverAll()
		provider.Silent()
		if c.p[0].ALG().Stats().Sessions != 1 {
			t.Error("the call has lost its relay")
		}
		k.end(alice, provider)
	})
	runRelayed(t, "it is queued beyond Timer C, and its answer gets no ACK", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		invite := offers(alice, sos)
		got, _ := earlyMedia(alice, provider)
		c.Sleep(15 * time.Minute)
		alice.Drain()
		provider.Send(withAudio(provider.Response(got, 200), provider, ""))
		ok := wantText(t, alice.Expect(200, "INVITE"), relayAddress, "!Bellwether-")
		c.Sleep(5 * time.Minute)
		provider.Silent()
		trunkCall{sent: invite, ok: ok}.end(alice, provider)
	})
	runRelayed(t, "it stays one after a transfer, and ends by force", func(t *testing.T, c *ims, alice, provider *cscftest.Phone) {
		bob := c.bob()
		registered(bob)
		k := answers(alice, provider, offers(alice, sos))
		c.transferOut(k, alice, provider, bob)
		c.failOverAll()
		c.relayFor(t, 3*time.Minute, false, false)
		c.order(t, release.Order{IMPI: "bob"}, 0, 1)
		c.order(t, release.Order{CallID: k.sent.CallID(), Emergency: true}, 1, 0)
		getsBye(t, provider, release.Operator)
		getsBye(t, bob, release.Operator)
		c.Sleep(3 * time.Second)
		if r := c.takeRecords(); len(r) != 1 || !r[0].Emergency {
			t.Errorf("call records %+v, want one of an emergency call", r)
		}
	})
}
