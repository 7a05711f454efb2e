package cscftest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/icholy/digest"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/sipmsg"
)

const (
	outside        = "sip:0401234567@ims.test"
	mainNumber     = "+493055501000"
	trunkChallenge = `Digest realm="provider", nonce="n", qop="auth"`
)

// runTrunks is run with the IBCF, in Germany.
func runTrunks(t *testing.T, name string, test func(t *testing.T, c *ims)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		c.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}})
		c.dns = new(zone)
		c.start(state.PCSCF, 0)
		defer func() { c.p[0].Stop() }()
		test(t, c)
	})
}

// trunk adds the n-th trunk, with a route for all numbers, and returns its server.
func (c *ims) trunk(n int, t state.Trunk) *Phone {
	addr := fmt.Sprintf("198.51.100.%d:5060", n)
	if t.Name = fmt.Sprint("t", n); t.Server == "" {
		t.Server = "sip:" + addr
	}
	if t.Relay == "" {
		t.Relay = state.RelayNever
	}
	server := c.NewPhone("a", addr, "", "sip:0401234567@provider.test")
	c.Apply(state.PutTrunk(t))
	c.Apply(state.PutRoutes(state.Route{Match: "+", Trunk: t.Name, Priority: n}))
	c.trunkReport("")
	c.Settle()
	return server
}

func (c *ims) incoming(routes ...state.Route) {
	for i := range routes {
		routes[i].Incoming, routes[i].Match, routes[i].Priority = true, mainNumber, i
	}
	c.Apply(state.PutRoutes(routes...))
}

func (c *ims) trunkReport(test string) (r trunkstatus.Report) {
	c.Settle()
	reply, err := c.p[0].Queries().Respond(context.Background(), []byte(`{"test":"`+test+`"}`))
	if err != nil || json.Unmarshal(reply, &r) != nil {
		panic(fmt.Sprint(string(reply), err))
	}
	return r
}

func (c *ims) wantTrunks(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, r := range c.takeRecords() {
		got = append(got, fmt.Sprint(r.Status, " ", r.TrunkIn, ">", r.TrunkOut))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("call records %q, want %q", got, want)
	}
	for _, trunk := range c.trunkReport("").Trunks {
		if trunk.Calls != 0 {
			t.Errorf("trunk %s has %d calls", trunk.Name, trunk.Calls)
		}
	}
}

// wantText checks for each text that a message has it, or with a leading ! that it does not.
func wantText(t *testing.T, m *sipmsg.Message, texts ...string) *sipmsg.Message {
	t.Helper()
	for _, text := range texts {
		if plain, absent := strings.CutPrefix(text, "!"); strings.Contains(string(m.Bytes()), plain) == absent {
			t.Errorf("want %q in:\n%s", text, m.Bytes())
		}
	}
	return m
}

// knowsPassword checks credentials for trunkChallenge.
func knowsPassword(m *sipmsg.Message, h sipmsg.Header) bool {
	value, _ := m.Value(h)
	got, err := digest.ParseCredentials(value)
	if err != nil {
		return false
	}
	challenge, _ := digest.ParseChallenge(trunkChallenge)
	want, _ := digest.Digest(challenge, digest.Options{Method: m.Method(), URI: m.RequestURI(), Username: "account", Password: "secret", Cnonce: got.Cnonce, Count: got.Nc})
	return got.Response == want.Response
}

func rejects(p *Phone, status int, headers ...string) *sipmsg.Message {
	invite := p.Expect(0, "INVITE")
	p.Answer(invite, status, headers...)
	p.Expect(0, "ACK")
	return invite
}

func isRefused(p *Phone, invite *sipmsg.Message, status int) {
	p.AckRefusal(invite, p.Expect(status, "INVITE"))
}

// trunkCall is an established call as both ends see it.
type trunkCall struct{ sent, got, answer, ok *sipmsg.Message }

func withAudio(m *sipmsg.Message, p *Phone, more string) *sipmsg.Message {
	m.SetBody("application/sdp", fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %[1]v\r\ns=-\r\nc=IN IP4 %[1]v\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n%s", p.Addr.Addr(), more))
	return m
}

func answers(caller, callee *Phone, sent *sipmsg.Message, headers ...string) trunkCall {
	k := trunkCall{sent: sent, got: callee.Expect(0, "INVITE")}
	k.answer = withAudio(callee.Response(k.got, 200, headers...), callee, "")
	callee.Send(k.answer)
	k.ok = caller.Expect(200, "INVITE")
	caller.Send(caller.InDialog("ACK", sent, k.ok))
	callee.Expect(0, "ACK")
	return k
}

func (k trunkCall) end(caller, callee *Phone) {
	caller.Send(caller.InDialog("BYE", k.sent, k.ok))
	callee.Answer(callee.Expect(0, "BYE"), 200)
	caller.Expect(200, "BYE")
}

func TestOutgoingTrunkCalls(t *testing.T) {
	account := state.Trunk{User: "account", Password: "secret"}
	runTrunks(t, "the provider sees a user agent with credentials", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, account)
		registered(alice)
		invite := alice.Call("INVITE", "sip:(040)%20123-4567@ims.test", "User-Agent: desk")
		rejects(provider, 407, "Proxy-Authenticate: "+trunkChallenge)
		k := answers(alice, provider, invite)
		wantText(t, k.got, "INVITE sip:+49401234567@198.51.100.1:5060 ", "From: <sip:account@198.51.100.1>", "CSeq: 2 ",
			"P-Asserted-Identity: <sip:+4930111@198.51.100.1>", "!Route:", "!192.0.2.1", "!ims.test", "!User-Agent")
		if !knowsPassword(k.got, sipmsg.ProxyAuthorization) {
			t.Error("wrong credentials")
		}
		wantText(t, k.ok, "!Bellwether-")
		k.end(alice, provider)
		c.wantTrunks(t, "200 >t1")
	})
	runTrunks(t, "a call stays an outgoing one after a transfer", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, account)
		registered(alice, bob)
		k := answers(alice, provider, alice.Call("INVITE", outside))
		alice.Send(alice.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@ims.test>"))
		bob.Send(withAudio(bob.Response(bob.Expect(0, "INVITE"), 200), bob, ""))
		provider.Answer(provider.Expect(0, "INVITE"), 200)
		alice.Send(alice.InDialog("BYE", k.sent, k.ok))
		provider.Send(provider.InDialog("BYE", k.got, k.answer))
		c.Sleep(time.Minute)
		c.wantTrunks(t, "200 >t1", "200 >t1")
	})
	runTrunks(t, "a route takes an emergency number also without a country", func(t *testing.T, c *ims) {
		alice, pbx := c.alice(), c.trunk(1, account)
		registered(alice)
		c.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting}})
		isRefused(alice, alice.Call("INVITE", "sip:112@ims.test"), 380)
		c.Apply(state.PutRoutes(state.Route{Match: "1", Trunk: "t1"}))
		alice.Call("INVITE", "sip:112@ims.test")
		wantText(t, rejects(pbx, 486), "INVITE sip:112@")
	})
	runTrunks(t, "a withheld number is only asserted", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		alice.Call("INVITE", outside, "Privacy: id")
		wantText(t, rejects(provider, 486), "<sip:anonymous@anonymous.invalid>", "Contact: <sip:anonymous@", "Privacy: id", "Identity: <sip:+4930111@")
	})
	for name, fail := range map[string]func(*ims, *Phone){
		"is silent":          func(c *ims, _ *Phone) { c.Sleep(4 * time.Second) },
		"sends only 100":     func(c *ims, p *Phone) { p.Answer(p.Expect(0, "INVITE"), 100); c.Sleep(20 * time.Second) },
		"is overloaded":      func(_ *ims, p *Phone) { rejects(p, 503) },
		"has no credit":      func(_ *ims, p *Phone) { rejects(p, 402) },
		"redirects":          func(_ *ims, p *Phone) { rejects(p, 302, "Contact: <sip:+88212@203.0.113.9>") },
		"challenges wrongly": func(_ *ims, p *Phone) { rejects(p, 401, `WWW-Authenticate: Digest ",,=`) },
		"challenges for ever": func(_ *ims, p *Phone) {
			for range 4 {
				rejects(p, 401, "WWW-Authenticate: "+trunkChallenge+", stale=true")
			}
		},
	} {
		runTrunks(t, "the next trunk follows one that "+name, func(t *testing.T, c *ims) {
			alice, first, second := c.alice(), c.trunk(1, account), c.trunk(2, state.Trunk{})
			registered(alice)
			invite := alice.Call("INVITE", outside)
			second.Silent()
			fail(c, first)
			k := answers(alice, second, invite)
			wantText(t, k.got, "!Authorization")
			k.end(alice, second)
			c.wantTrunks(t, "200 >t2")
		})
	}
	runTrunks(t, "a late answer of a trunk that timed out is hung up", func(t *testing.T, c *ims) {
		alice, first, second := c.alice(), c.trunk(1, account), c.trunk(2, state.Trunk{})
		registered(alice)
		invite, late := alice.Call("INVITE", outside), first.Expect(0, "INVITE")
		c.Sleep(4 * time.Second)
		first.Drain()
		first.Answer(late, 200)
		first.Expect(0, "ACK")
		first.Answer(first.Expect(0, "BYE"), 200)
		answers(alice, second, invite).end(alice, second)
		c.wantTrunks(t, "200 >t2")
	})
	runTrunks(t, "a busy callee is not called again", func(t *testing.T, c *ims) {
		alice, first, second := c.alice(), c.trunk(1, account), c.trunk(2, account)
		registered(alice)
		invite := alice.Call("INVITE", outside)
		rejects(first, 486)
		isRefused(alice, invite, 486)
		second.Silent()
		c.wantTrunks(t, "486 >t1")
	})
	runTrunks(t, "only an emergency call exceeds the limit, also after a failover", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{MaxCalls: 1})
		registered(alice)
		c.incoming(state.Route{Users: []string{alice.AOR}})
		k := answers(alice, provider, alice.Call("INVITE", outside))
		c.at(1).Die()
		c.lives(successor, true, 1)
		isRefused(alice, alice.Call("INVITE", outside), 480)
		isRefused(provider, provider.Call("INVITE", "tel:"+mainNumber), 486)
		for _, uri := range []string{"sip:112@ims.test", "urn:service:sos"} {
			sos := answers(alice, provider, alice.Call("INVITE", uri, "Privacy: id"))
			wantText(t, sos.got, "INVITE sip:112@", "!Privacy")
			sos.end(alice, provider)
		}
		k.end(alice, provider)
		answers(alice, provider, alice.Call("INVITE", outside)).end(alice, provider)
	})
	runTrunks(t, "a phone cannot talk its way abroad", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, account)
		registered(alice)
		k := answers(alice, provider, alice.Call("INVITE", outside))
		border := slices.Collect(k.ok.Elements(sipmsg.RecordRoute))[0]
		route := strings.Replace(border, ";lr", ";lr;transit="+url.QueryEscape("trunk=t1&number=0044"), 1)
		isRefused(alice, alice.Call("INVITE", "sip:00442079460000@ims.test", "Route: "+route, "Bellwether-Trunk: t9"), 403)
		again := alice.InDialog("INVITE", k.sent, k.ok)
		again.SetRequestURI("sip:+442079460000@198.51.100.1")
		alice.Send(again)
		wantText(t, rejects(provider, 488), "!+44")
		isRefused(alice, again, 488)
		k.end(alice, provider)
		c.wantTrunks(t, "200 >t1", "403 >")
	})
	runTrunks(t, "a session that is not refreshed is hung up on both sides", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, account)
		registered(alice)
		answers(alice, provider, alice.Call("INVITE", outside), "Session-Expires: 90;refresher=uas")
		c.Sleep(2 * time.Minute)
		alice.Answer(alice.Expect(0, "BYE"), 200)
		provider.Answer(provider.Expect(0, "BYE"), 200)
		c.wantTrunks(t, "200 >t1")
	})
}

func TestIncomingTrunkCalls(t *testing.T) {
	const called = "sip:03055501000@127.0.0.1"
	runTrunks(t, "the phone sees a number that it can call back", func(t *testing.T, c *ims) {
		bob, provider := c.bob(), c.trunk(1, state.Trunk{User: "account"})
		registered(bob)
		c.incoming(state.Route{Users: []string{bob.AOR}})
		k := answers(provider, bob, provider.Call("INVITE", "sip:account@127.0.0.1", "To: <"+called+">", "Call-Info: <sip:x>;answer-after=0"))
		wantText(t, k.got, "From: <sip:+49401234567@ims.test>", "!Call-Info", "!Bellwether-")
		wantText(t, k.ok, "!Record-Route", "!bob@")
		k.end(provider, bob)
		c.wantTrunks(t, "200 t1>")
		for from, want := range map[string]string{"From: <sip:alice@ims.test>;tag=1": "!alice@ims.test", "Privacy: id": "!401234567", "Privacy: history": "401234567"} {
			invite := provider.Call("INVITE", called, from)
			wantText(t, rejects(bob, 486), want)
			isRefused(provider, invite, 486)
		}
	})
	runTrunks(t, "a diverted call rings the main number, and a blocked one does not", func(_ *testing.T, c *ims) {
		bob, provider := c.bob(), c.trunk(1, state.Trunk{User: "account", Number: mainNumber})
		registered(bob)
		c.incoming(state.Route{Users: []string{bob.AOR}})
		c.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "+493055509999", Block: true}))
		isRefused(provider, provider.Call("INVITE", "sip:account@127.0.0.1", "To: <tel:+493055509999>"), 403)
		answers(provider, bob, provider.Call("INVITE", "sip:account@127.0.0.1", "To: <tel:+491711234567>")).end(provider, bob)
	})
	runTrunks(t, "a stranger can neither call as the trunk nor end its call", func(t *testing.T, c *ims) {
		bob, provider, other := c.bob(), c.trunk(1, state.Trunk{}), c.trunk(2, state.Trunk{})
		stranger := c.NewPhone("a", "203.0.113.9:5060", "", provider.AOR)
		registered(bob)
		c.incoming(state.Route{Users: []string{bob.AOR}, From: "t1"})
		isRefused(stranger, stranger.Call("INVITE", called+";line=t1"), 403)
		page := c.NewPhone("a", "198.51.100.1:40000", "", provider.AOR)
		page.Flow.Transport = sipmsg.WS
		isRefused(page, page.Call("INVITE", called), 403)
		isRefused(other, other.Call("INVITE", called+";line=t1"), 404)
		k := answers(provider, bob, provider.Call("INVITE", called))
		for p, status := range map[*Phone]int{stranger: 403, other: 481} {
			p.Send(from(p, provider.InDialog("BYE", k.sent, k.ok), "forged"))
			p.Expect(status, "BYE")
		}
		k.end(provider, bob)
	})
	runTrunks(t, "a call goes from trunk to trunk only by a route, and not in a loop", func(t *testing.T, c *ims) {
		first, second := c.trunk(1, state.Trunk{}), c.trunk(2, state.Trunk{})
		isRefused(first, first.Call("INVITE", called), 404)
		c.incoming(state.Route{From: "t1", Trunk: "t2"})
		invite := first.Call("INVITE", called)
		k := answers(first, second, invite)
		wantText(t, k.got, "INVITE sip:"+mainNumber+"@", "From: <sip:+49401234567@")
		isRefused(first, first.Call("INVITE", called, "Call-ID: "+invite.CallID()), 482)
		k.end(first, second)
		c.wantTrunks(t, "200 t1>t2")
	})
	runTrunks(t, "a group rings together, and then the next route", func(t *testing.T, c *ims) {
		alice, bob, carol, provider := c.alice(), c.bob(), c.carol(), c.trunk(1, state.Trunk{})
		registered(alice, bob, carol)
		c.incoming(state.Route{Users: []string{alice.AOR, carol.AOR}, RingSeconds: 15}, state.Route{Users: []string{bob.AOR}})
		invite, rings := provider.Call("INVITE", called), map[*Phone]*sipmsg.Message{}
		for _, p := range []*Phone{alice, carol} {
			rings[p] = wantText(t, p.Expect(0, "INVITE"), "msg-taker")
			p.Answer(rings[p], 180)
		}
		provider.Expect(180, "INVITE")
		c.Sleep(15 * time.Second)
		for p, m := range rings {
			p.Answer(p.Expect(0, "CANCEL"), 200)
			p.Answer(m, 487)
			p.Expect(0, "ACK")
		}
		rejects(bob, 302, "Contact: <sip:carol@ims.test>")
		answers(provider, carol, invite).end(provider, carol)
		c.wantTrunks(t, "200 t1>", "487 >", "487 >") // the call, and each member who has missed it
	})
	runTrunks(t, "of two members who answer at once, the second is hung up", func(t *testing.T, c *ims) {
		alice, carol, provider := c.alice(), c.carol(), c.trunk(1, state.Trunk{})
		registered(alice, carol)
		c.incoming(state.Route{Users: []string{alice.AOR, carol.AOR}})
		k := answers(provider, alice, provider.Call("INVITE", called))
		carol.Answer(carol.Expect(0, "INVITE"), 200)
		carol.Expect(0, "ACK")
		carol.Answer(carol.Expect(0, "BYE"), 200)
		k.end(provider, alice)
	})
}

func TestTransferOfATrunkCall(t *testing.T) {
	scenario := func(name string, rest func(t *testing.T, c *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message)) {
		runTrunks(t, name, func(t *testing.T, c *ims) {
			alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
			registered(alice, bob)
			c.incoming(state.Route{Users: []string{alice.AOR}})
			invite := withAudio(provider.Request("INVITE", "tel:"+mainNumber), provider, "a=recvonly\r\n")
			provider.Send(invite)
			k := answers(provider, alice, invite)
			alice.Send(alice.InDialog("REFER", k.got, k.answer, "Refer-To: <"+abroad+">"))
			alice.Expect(403, "REFER")
			alice.Send(alice.InDialog("REFER", k.got, k.answer, "Refer-To: <sip:bob@ims.test?Replaces=id%3Bto-tag%3Da%3Bfrom-tag%3Db>"))
			alice.Expect(202, "REFER")
			alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 100"), 200)
			ringing := wantText(t, bob.Expect(0, "INVITE"), "From: <sip:+49401234567@", "c=IN IP4 198.51.100.1", "!recvonly", "!Replaces") // that names no dialog
			bob.Answer(ringing, 180)
			c.at(1).Die()
			c.lives(successor, true, 1)
			c.Sleep(time.Second)
			rest(t, c, provider, alice, bob, k, ringing)
		})
	}
	leaves := func(alice *Phone, k trunkCall) {
		alice.Send(alice.InDialog("BYE", k.got, k.answer))
		alice.Expect(200, "BYE")
	}
	scenario("the target answers", func(t *testing.T, c *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		bob.Send(withAudio(bob.Response(ringing, 200), bob, ""))
		bob.Expect(0, "ACK")
		rejects(provider, 491)
		c.Sleep(2100 * time.Millisecond)
		provider.Answer(wantText(t, provider.Expect(0, "INVITE"), "o=- 1 2 IN IP4 192.0.2.1\r", "c=IN IP4 192.0.2.2"), 200)
		provider.Expect(0, "ACK")
		alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 200", "terminated"), 200)
		leaves(alice, k)
		k.end(provider, bob)
		c.wantTrunks(t, "200 t1>", "200 t1>")
	})
	scenario("the target has its answer in a reliable 183", func(t *testing.T, _ *ims, provider, _, bob *Phone, _ trunkCall, ringing *sipmsg.Message) {
		early := withAudio(bob.Response(ringing, 183, "Require: 100rel", "RSeq: 7"), bob, "")
		bob.Send(early)
		bob.Answer(wantText(t, bob.Expect(0, "PRACK"), "RAck: 7 4 INVITE"), 200)
		bob.Send(early)
		bob.Silent()
		bob.Answer(ringing, 200)
		wantText(t, bob.Expect(0, "ACK"), "CSeq: 4 ACK")
		wantText(t, provider.Expect(0, "INVITE"), "c=IN IP4 192.0.2.2")
	})
	scenario("the provider refuses the target's offer", func(t *testing.T, _ *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		bob.Send(withAudio(bob.Response(ringing, 200), bob, ""))
		bob.Expect(0, "ACK")
		rejects(provider, 488)
		bob.Answer(bob.Expect(0, "BYE"), 200)
		alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 488", "terminated"), 200)
		provider.Silent()
		k.end(provider, alice)
	})
	scenario("the provider's own offer wins the glare", func(t *testing.T, c *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		bob.Send(withAudio(bob.Response(ringing, 200), bob, ""))
		bob.Expect(0, "ACK")
		rejects(provider, 491)
		provider.Send(withAudio(provider.InDialog("INVITE", k.sent, k.ok), provider, ""))
		bob.Send(withAudio(bob.Response(bob.Expect(0, "INVITE"), 200), bob, ""))
		provider.Expect(200, "INVITE")
		alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 200", "terminated"), 200)
		c.Sleep(3 * time.Second)
		provider.Silent()
	})
	scenario("the provider refuses it, and the transferor has left", func(_ *testing.T, _ *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		leaves(alice, k)
		bob.Send(withAudio(bob.Response(ringing, 200), bob, ""))
		bob.Expect(0, "ACK")
		rejects(provider, 488)
		bob.Expect(0, "BYE")
		provider.Expect(0, "BYE")
	})
	scenario("the provider refreshes, and the transferor has left", func(t *testing.T, _ *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		leaves(alice, k)
		refresh := withAudio(provider.InDialog("INVITE", k.sent, k.ok, "Contact: "+provider.Contact), provider, "")
		provider.Send(refresh)
		ok := wantText(t, provider.Expect(200, "INVITE"), string(k.ok.Body()))
		provider.Send(provider.InDialog("ACK", refresh, ok))
		provider.Send(withAudio(provider.InDialog("UPDATE", k.sent, k.ok), provider, "a=sendonly\r\n"))
		wantText(t, provider.Expect(200, "UPDATE"), "o=- 1 2 ", "a=recvonly")
		bob.Send(withAudio(bob.Response(ringing, 200), bob, ""))
		wantText(t, provider.Expect(0, "INVITE"), "o=- 1 3 ", "c=IN IP4 192.0.2.2")
	})
	scenario("the target is busy", func(t *testing.T, _ *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		bob.Answer(ringing, 486)
		alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 486"), 200)
		k.end(provider, alice)
	})
	scenario("the target is busy, and a successor repeats that until it is answered", func(t *testing.T, c *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		bob.Answer(ringing, 486)
		alice.Expect(0, "NOTIFY")
		c.failOver(1, 3, 4, 6)
		c.Sleep(4 * time.Second)
		alice.Answer(wantText(t, alice.Expect(0, "NOTIFY"), "SIP/2.0 486", "terminated"), 200)
		alice.Drain()
		c.failOver(1)
		c.Sleep(5 * time.Second)
		alice.Silent()
		k.end(provider, alice)
	})
	scenario("the target is busy, and the transferor has left", func(t *testing.T, c *ims, provider, alice, bob *Phone, k trunkCall, ringing *sipmsg.Message) {
		leaves(alice, k)
		provider.Silent()
		bob.Answer(ringing, 486)
		alice.Answer(wantText(t, pastNotifies(alice, "INVITE"), "From: <sip:+49401234567@", "!Replaces"), 486)
		provider.Expect(0, "BYE")
		c.wantTrunks(t, "200 t1>", "486 t1>", "486 t1>")
	})
	scenario("the caller gives up", func(_ *testing.T, _ *ims, provider, alice, bob *Phone, k trunkCall, _ *sipmsg.Message) {
		k.end(provider, alice)
		bob.Expect(0, "CANCEL")
	})
}
