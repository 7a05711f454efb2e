package cscftest_test

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

const mobile = "+491711234567"

// officeCall is a call of alice, or from the provider. bob has a mailbox; erin is not registered.
type officeCall struct {
	name    string
	set     []state.Command
	dials   string // a user part, or mainNumber for the provider's call to bob
	header  string
	does    map[string]string // by party: a status, "rings", "unplugged", or a number to redirect to; else it answers
	want    string            // who is asked, with the seconds if there were ten, and the caller's final status
	outside string            // the records of calls to the trunk
	members string            // the legs of a group's members
}

func ringGroup(number, strategy string, overflow state.Target, members ...state.Target) state.Command {
	return state.Extension{Number: number, Name: "Sales", Group: &state.RingGroup{Members: members, Strategy: strategy, RingSeconds: 10, Overflow: overflow}}.Put()
}

func officeCalls() []officeCall {
	type does = map[string]string
	all := func(cmds ...state.Command) []state.Command { return cmds }
	of := func(impi string, u state.MMTel) state.Command { u.IMPI = impi; return u.Put() }
	bob := func(u state.MMTel) []state.Command { return all(of("bob", u)) }
	hours := func(number string, h state.OpeningHours) []state.Command {
		h.Closed, h.Timezone = "carol", "UTC"
		return all(state.Extension{Number: number, Hours: &h}.Put())
	}
	internal := state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "bob", Class: state.ClassInternal}}}
	conditional := bob(state.MMTel{ForwardBusy: "carol", ForwardNoAnswer: "dave", RingSeconds: 10})
	routes := func(routes ...state.Route) []state.Command {
		for i := range routes {
			routes[i].Incoming, routes[i].Match, routes[i].Priority = true, mainNumber, i
		}
		return all(state.PutRoutes(routes...))
	}
	routeGroup := routes(state.Route{Users: []string{"sip:carol@ims.test", bobsNumber}, RingSeconds: 10}, state.Route{Mailbox: bobsNumber}, state.Route{Users: []string{bobsNumber}})
	return []officeCall{
		{name: "forwarded always", set: bob(state.MMTel{ForwardAlways: "carol"}), want: "carol 200"},
		{name: "forwarded to a mobile", set: bob(state.MMTel{ForwardAlways: mobile}), want: "provider 200", outside: "bob 200"},
		{name: "from outside to a mobile", set: bob(state.MMTel{ForwardAlways: mobile}), dials: mainNumber, want: "provider 200", outside: "bob 200"},
		{name: "a forwarding that the class forbids", set: append(bob(state.MMTel{ForwardAlways: mobile}), internal), want: "mailbox:bob 200"},
		{name: "a forwarding to an emergency number", set: bob(state.MMTel{ForwardAlways: "112"}), want: "mailbox:bob 200"},
		{name: "a removed target", set: bob(state.MMTel{ForwardAlways: "nobody"}), want: "mailbox:bob 200"},
		{name: "a loop", set: append(bob(state.MMTel{ForwardAlways: "carol"}), of("carol", state.MMTel{ForwardAlways: "bob"})), want: "mailbox:bob 200"},
		{name: "who takes the calls gets through", set: bob(state.MMTel{ForwardAlways: "alice"}), want: "bob 200"},
		{name: "answered in spite of forwardings", set: conditional, want: "bob 200"},
		{name: "forwarded when busy", set: conditional, does: does{"bob": "603"}, want: "bob carol 200"},
		{name: "that target is busy too", set: conditional, does: does{"bob": "486", "carol": "486"}, want: "bob carol mailbox:bob 200"},
		{name: "forwarded without an answer", set: conditional, does: does{"bob": "rings"}, want: "bob dave@10 200"},
		{name: "the phone is unplugged", set: conditional, does: does{"bob": "unplugged"}, want: "dave 200"},
		{name: "that counts as unreachable", set: bob(state.MMTel{ForwardNoAnswer: "dave", ForwardUnreachable: "carol"}), does: does{"bob": "unplugged"}, want: "carol 200"},
		{name: "a refusal that is not about the user", set: conditional, does: does{"bob": "420"}, want: "bob 420"},
		{name: "a call that the phone cannot take", set: conditional, does: does{"bob": "488"}, want: "bob dave 200"},
		{name: "the same with only a mailbox", does: does{"bob": "606"}, want: "bob mailbox:bob 200"},
		{name: "the same with nothing to follow", set: all(of("carol", state.MMTel{ForwardBusy: "dave"})), dials: "carol", does: does{"carol": "488"}, want: "carol 488"},
		{name: "not registered", set: all(of("erin", state.MMTel{ForwardUnreachable: "carol"})), dials: "erin", want: "carol 200"},
		{name: "the mobile answers first", set: bob(state.MMTel{AlsoRing: mobile}), does: does{"bob": "rings"}, want: "bob provider 200", outside: "bob 200"},
		{name: "neither desk nor mobile answers", set: bob(state.MMTel{AlsoRing: mobile}), does: does{"bob": "rings", "provider": "rings"}, want: "bob mailbox:bob@20 provider 200", outside: "bob 487"},
		{name: "do not disturb", set: bob(state.MMTel{DoNotDisturb: true}), want: "mailbox:bob 200"},
		{name: "the same without a mailbox", set: all(of("carol", state.MMTel{DoNotDisturb: true})), dials: "carol", want: "486"},
		{name: "a blocked caller", set: bob(state.MMTel{Blocked: []string{"+4940*"}}), dials: mainNumber, want: "603"},
		{name: "a blocked colleague hides in vain", set: bob(state.MMTel{Blocked: []string{"alice"}}), header: "P-Preferred-Identity: <tel:+4930111>", want: "603"},
		{name: "another caller", set: bob(state.MMTel{Blocked: []string{"+4940*"}}), want: "bob 200"},
		{name: "an anonymous caller", set: bob(state.MMTel{BlockAnonymous: true}), header: "Privacy: id", want: "433"},
		{name: "the phone redirects to a mobile", dials: mainNumber, does: does{"bob": mobile}, want: "bob provider 200", outside: "bob 200"},
		{name: "the same beyond its class", set: all(internal), dials: mainNumber, does: does{"bob": mobile}, want: "bob mailbox:bob 200"},
		{name: "it redirects beside forwardings", set: conditional, does: does{"bob": "dave", "dave": "486"}, want: "bob dave mailbox:bob 200"},
		{name: "the same beyond its class, as if unreachable", set: append(all(internal), conditional...), does: does{"bob": mobile}, want: "bob dave 200"},
		{name: "it redirects to a feature code", does: does{"bob": "*72" + mobile}, want: "bob mailbox:bob 200"},
		{name: "a group rings on after a decline", set: all(ringGroup("60", state.RingAll, "", "alice", "bob", "carol", "dave", "erin")), dials: "60", does: does{"bob": "603", "carol": "rings"}, want: "bob carol dave 200", members: "60>bob 603"},
		{name: "a group in turn, with an overflow", set: all(ringGroup("60", state.Linear, "mailbox:bob", "bob", "erin", "carol", "dave")), dials: "60", does: does{"bob": "486", "carol": "rings", "dave": "rings"}, want: "bob carol dave@10 mailbox:bob@20 200", members: "60>bob 486 60>carol 487 60>dave 487"},
		{name: "a busy group", set: all(ringGroup("60", state.RingAll, "", "bob", "carol")), dials: "60", does: does{"bob": "486", "carol": "486"}, want: "bob carol 486", members: "60>bob 486 60>carol 486"},
		{name: "groups within each other", set: all(ringGroup("60", state.RingAll, "", "61", "bob"), ringGroup("61", state.Linear, "dave", "60", "carol")), dials: "60", does: does{"bob": "rings", "carol": "486"}, want: "bob carol 480", members: "60>bob 487 61>carol 486"},
		{name: "an overflow is no level of groups", set: all(ringGroup("60", state.RingAll, "61", "bob"), ringGroup("61", state.RingAll, "", "62"), ringGroup("62", state.RingAll, "", "carol")), dials: "60", does: does{"bob": "486"}, want: "bob carol 200", members: "60>bob 486"},
		{name: "from outside to a group and its own mailbox", set: append(bob(state.MMTel{ForwardAlways: "60"}), ringGroup("60", state.RingAll, "mailbox:60", "carol", "dave")), dials: mainNumber, does: does{"carol": "rings", "dave": "rings"}, want: "carol dave mailbox:60@10 200", members: "60>carol 487 60>dave 487"},
		{name: "a group with a mobile", set: all(ringGroup("60", state.RingAll, "", mobile, "carol")), dials: "60", does: does{"carol": "rings"}, want: "carol provider 200", outside: "60 200"},
		{name: "a route to several users, and its mailbox", set: routeGroup, dials: mainNumber, does: does{"bob": "rings", "carol": "603"}, want: "bob carol mailbox:bob@10 200", members: mainNumber + ">bob 487 " + mainNumber + ">carol 603"},
		{name: "the same from inside", set: routeGroup, dials: "03055501000", does: does{"bob": "rings", "carol": "603"}, want: "bob carol mailbox:bob@10 200", members: mainNumber + ">bob 487 " + mainNumber + ">carol 603"},
		{name: "a route's overflow to a user, whose mailbox answers", set: routes(state.Route{Users: []string{"sip:carol@ims.test"}, RingSeconds: 10}, state.Route{Users: []string{bobsNumber}}), dials: mainNumber, does: does{"carol": "unplugged", "bob": "486"}, want: "bob mailbox:bob 200", members: mainNumber + ">carol 480"},
		{name: "a room", set: all(state.Extension{Number: "70", Room: &state.Room{}}.Put()), dials: "70", want: "conf=70 200"},
		// Virtual time begins on a Saturday.
		{name: "a number that is open", set: hours(mainNumber, state.OpeningHours{Week: "sat-sun 00:00-24:00"}), dials: mainNumber, want: "bob 200"},
		{name: "a number that is closed", set: hours(mainNumber, state.OpeningHours{Week: "wed 09:00-17:00"}), dials: mainNumber, want: "carol 200"},
		{name: "the night switch", set: hours("bob", state.OpeningHours{Night: true}), want: "carol 200"},
		{name: "straight to a mailbox", set: bob(state.MMTel{ForwardAlways: "carol"}), dials: "*97bob", want: "mailbox:bob 200"},
		{name: "the same by a blocked caller", set: bob(state.MMTel{Blocked: []string{"alice"}}), dials: "%2A97bob", want: "603"},
		{name: "the same by a redirection", set: bob(state.MMTel{RingSeconds: 10}), dials: mainNumber, does: does{"bob": "*97carol"}, want: "bob mailbox:carol 200"},
		{name: "that code opens no mailbox", dials: "*97*98", want: "604"},
		{name: "idle without call waiting", set: bob(state.MMTel{NoCallWaiting: true}), does: does{"bob": "rings"}, want: "bob mailbox:bob@20 200"},
		{name: "a feature code", dials: "*78", want: "annc 200"},
	}
}

// office has an agent for each party.
type office struct {
	*ims
	mu      sync.Mutex
	parties map[string]*agent
	// lost430: a node has died with its 430 for a silent phone. The next one waits for the phone anew.
	lost430 atomic.Bool
}

func (c *ims) newOffice(t *testing.T, call officeCall) *office {
	c.Subscriber("dave", "sip:dave@ims.test")
	c.Subscriber("erin", "sip:erin@ims.test")
	o := &office{ims: c, parties: map[string]*agent{}}
	phones := map[string]*Phone{"alice": c.alice(), "bob": c.bob(), "carol": c.carol(), "dave": c.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test")}
	for name, scscf := range map[string]state.GroupID{"alice": 3, "bob": 6, "carol": 3, "dave": 6} {
		c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: name, Hint: scscf}})
		phones[name].Register("Expires: 600000")
	}
	phones["provider"], phones["server"] = c.trunk(1, state.Trunk{Number: mainNumber}), c.mediaServer(t)
	c.incoming(state.Route{Users: []string{bobsNumber}})
	for _, cmd := range append(call.set, state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}}) {
		c.Apply(cmd)
	}
	for name, p := range phones {
		if call.does[name] != "unplugged" {
			o.parties[name] = newAgent(t, p, &o.mu)
		}
	}
	o.parties["provider"].trunk = true
	return o
}

// play makes the call, and checks its course and that nothing of it is left.
func (o *office) play(t *testing.T, call officeCall) {
	var asked []string
	began, status := time.Now(), 0
	o.mu.Lock()
	for name, a := range o.parties {
		a.reset()
		a.request = func(m *sipmsg.Message) {
			if m.ToTag() != "" {
				a.answer(m, 200)
				return
			}
			after := time.Since(began)
			if o.lost430.Load() {
				after -= 4500 * time.Millisecond
			}
			asked = append(asked, strings.TrimSuffix(fmt.Sprintf("%s@%d0", askedAs(name, m), after/(10*time.Second)), "@00"))
			behave(a, m, call.does[name])
		}
	}
	caller, uri := o.parties["alice"], "sip:"+cmp.Or(call.dials, "bob")+"@ims.test"
	if call.dials == mainNumber {
		caller = o.parties["provider"]
	}
	invite := caller.Request("INVITE", uri, cmp.Or(call.header, "Subject: x"))
	caller.ask(invite, func(m *sipmsg.Message) {
		if m == nil {
			return
		}
		if status = m.Status(); status == 200 {
			hangUp(caller, invite, m, 5*time.Second)
		}
	})
	o.mu.Unlock()
	o.Sleep(2 * time.Minute)
	for name, a := range o.parties {
		a.check(t, name)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.Sort(asked)
	if got := strings.Join(append(asked, fmt.Sprint(status)), " "); got != call.want {
		t.Errorf("the call went %q, want %q", got, call.want)
	}
	var outside, callers, members []string
	records := o.takeRecords()
	if calls := cdr.Group(records); len(calls) != 1 || calls[0].Summary().Status != status {
		t.Errorf("the records are not one call with the status %d: %+v", status, calls)
	}
	for _, r := range records {
		if r.TrunkOut != "" {
			outside = append(outside, fmt.Sprint(dialplan.UserOf(r.Caller), " ", r.Status))
		} else if r.Half == "orig" {
			callers = append(callers, fmt.Sprint(r.Status))
		} else if r.Member {
			members = append(members, fmt.Sprint(dialplan.UserOf(r.Caller), ">", dialplan.UserOf(r.To), " ", r.Status))
		}
	}
	if slices.Sort(members); strings.Join(members, " ") != call.members {
		t.Errorf("the members' legs are %q, want %q", members, call.members)
	}
	if got, want := fmt.Sprint(callers, outside), fmt.Sprintf("[%d] [%s]", status, call.outside); got != want {
		t.Errorf("the records of the caller and of the trunk are %s, want %s", got, want)
	}
	if calls := o.calls(); len(calls) != 0 {
		t.Errorf("calls are left: %v", calls)
	}
}

func askedAs(party string, m *sipmsg.Message) string {
	u, _ := sipmsg.ParseURI(m.RequestURI())
	if target, ok := u.Params.Value("target"); ok {
		target, _ = url.PathUnescape(target)
		return "mailbox:" + dialplan.UserOf(target)
	} else if party == "server" {
		return u.User
	}
	return party
}

func behave(a *agent, invite *sipmsg.Message, does string) {
	var status int
	switch _, err := fmt.Sscan(does, &status); {
	case does == "rings":
		a.answer(invite, 180)
	case does == "":
		a.answer(invite, 180)
		a.after(2*time.Second, func() { a.answer(invite, 200) })
	case err == nil && status < 700:
		a.answer(invite, status)
	default:
		a.answer(invite, 302, "Contact: <sip:"+does+"@ims.test>")
	}
}

func TestTheWayOfACallInAnOffice(t *testing.T) {
	for _, call := range officeCalls() {
		runTrunks(t, call.name, func(t *testing.T, c *ims) { c.newOffice(t, call).play(t, call) })
	}
}

// sweep has a node die at each message of a call.
func (call officeCall) sweep(t *testing.T, node victim) {
	call.sweepWith(t, node, func(t *testing.T, o *office) { o.play(t, call) })
}

func (call officeCall) sweepWith(t *testing.T, node victim, play func(*testing.T, *office)) {
	runTrunks(t, call.name+", "+node.name, func(t *testing.T, c *ims) {
		o := c.newOffice(t, call)
		for at, total := 0, 1; at <= total; at++ {
			c.lives("victim", false, node.groups...)
			k := &killer{c: c, victim: node, at: at, began: time.Now()}
			o.lost430.Store(false)
			k.killed = func(m *sipmsg.Message) { o.lost430.Store(m.Status() == 430) }
			c.Watch(k.watch)
			if play(t, o); t.Failed() {
				t.Fatalf("message %d of %d:\n%s", at, total, strings.Join(k.log, "\n"))
			}
			if at == 0 {
				total = k.n
			}
		}
		c.Watch(nil)
	})
}

func TestAForwardingSurvivesAFailoverAtAnyMessage(t *testing.T) {
	calls := officeCalls()
	calls[slices.IndexFunc(calls, func(c officeCall) bool { return c.name == "forwarded without an answer" })].sweep(t, victims[6])
}

func TestAMemberSeesTheGroup(t *testing.T) {
	withMediaServer(t, "and the caller one early dialog without media", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		carol := c.carol()
		registered(carol)
		c.Apply(ringGroup("60", state.RingAll, "", "bob", "carol"))
		invite := alice.Call("INVITE", "sip:60@ims.test", "Supported: 100rel, timer")
		first := wantText(t, bob.Expect(0, "INVITE"), `From: "Sales: alice"`, `Diversion: "Sales" <sip:60@ims.test>;reason=unconditional`, "!100rel")
		bob.Send(withAudio(bob.Response(first, 183), bob, ""))
		wantText(t, alice.Expect(180, "INVITE"), "!m=audio", "!Sales:")
		second := carol.Expect(0, "INVITE")
		carol.Answer(second, 180)
		alice.Silent()
		c.converse(alice, carol, invite, second)
		wantText(t, bob.Expect(0, "CANCEL"), "cause=200")
	})
}

func TestWithoutCallWaiting(t *testing.T) {
	withMediaServer(t, "a user who dials or talks is busy, also after a failover", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		carol := c.carol()
		registered(carol)
		c.Apply(state.MMTel{IMPI: "bob", NoCallWaiting: true}.Put())
		c.Apply(ringGroup("60", state.RingAll, "", "bob"))
		isBusy := func() {
			t.Helper()
			isRefused(alice, alice.Call("INVITE", "sip:60@ims.test"), 486)
			invite := alice.Call("INVITE", bobsNumber)
			c.converse(alice, server, invite, expectAt(t, server, "INVITE", bobsBox+"486"))
			bob.Silent()
		}
		invite, ringing := bob.Call("INVITE", "sip:carol@ims.test"), carol.Expect(0, "INVITE")
		carol.Answer(ringing, 180)
		bob.Expect(180, "INVITE")
		isBusy()
		ok := carol.Answer(ringing, 200)
		bob.Send(bob.InDialog("ACK", invite, bob.Expect(200, "INVITE")))
		carol.Expect(0, "ACK")
		c.failOver(3)
		c.failOver(6)
		isBusy()
		sendBye(carol, bob, ringing, ok)
		c.converse(alice, bob, alice.Call("INVITE", bobsNumber), bob.Expect(0, "INVITE"))
	})
}

func TestALoopThroughAProviderEnds(t *testing.T) {
	runTrunks(t, "although that removes Diversion", func(t *testing.T, c *ims) {
		provider := c.trunk(1, state.Trunk{})
		c.incoming(state.Route{Users: []string{bobsNumber}})
		registered(c.bob())
		for i := range 4 { // as the members of a group would
			c.Apply(state.MMTel{IMPI: "bob", ForwardAlways: state.Target(fmt.Sprint(mobile, i))}.Put())
			provider.Call("INVITE", "tel:"+mainNumber)
			provider.Answer(provider.Expect(0, "INVITE"), 100)
		}
		isRefused(provider, provider.Call("INVITE", "tel:"+mainNumber), 480)
	})
}

func TestFeatureCodes(t *testing.T) {
	runTrunks(t, "set services, and are confirmed", func(t *testing.T, c *ims) {
		bob, provider, server := c.bob(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(bob)
		c.Apply(state.Extension{Number: mainNumber, Hours: &state.OpeningHours{Closed: "alice", NightBy: &state.NightRight{Users: state.Names{"bob"}}}}.Put())
		dial := func(code, says string, headers ...string) {
			t.Helper()
			invite := bob.Call("INVITE", "sip:"+code+"@ims.test", headers...)
			c.converse(bob, server, invite, expectAt(t, server, "INVITE", "sip:annc@ims.test;play="+says))
		}
		callsOut := func(number, privacy string) {
			t.Helper()
			invite := bob.Call("INVITE", "sip:"+number+"@ims.test")
			wantText(t, rejects(provider, 486), "INVITE sip:"+mobile, privacy)
			isRefused(bob, invite, 486)
		}
		dial("%2A7201711234567%23", "forwarding-on;digits=01711234567")
		dial("*90", "forwarding-on")
		dial("*300401234567", "activated;digits=0401234567")
		dial("*2803055501000", "activated;digits=03055501000")
		for _, wrong := range []string{"*52112", "*5200442079460000", "*5277", "*52*78", "*781", "*21", "*2860"} {
			dial(wrong, "invalid-number")
		}
		dial("*73", "unavailable", "Referred-By: <sip:alice@ims.test>")
		callsOut("*6701711234567", "Privacy: id")
		callsOut(mobile, "!Privacy")
		dial("*71", "deactivated")
		dial("*36", "activated")
		callsOut(mobile, "Privacy: id")
		got, _ := c.State().MMTel("bob")
		want := state.MMTel{IMPI: "bob", ForwardAlways: mobile, ForwardBusy: "mailbox:bob", Withhold: true, Blocked: []string{"+49401234567"}, NoCallWaiting: true}
		want.Internal = want.Internal.Mark([]string{"mailbox:bob"}, func(string) (state.Holder, bool) { return c.State().HolderOf("sip:bob@ims.test"), true })
		if e, _ := c.State().Extension(mainNumber); fmt.Sprint(got) != fmt.Sprint(want) || !e.Hours.Night {
			t.Errorf("got %+v and %+v, want %+v and the night switch", got, e.Hours, want)
		}
	})
	runTrunks(t, "as handsets dial them", func(t *testing.T, c *ims) {
		bob, _, server := c.bob(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(bob)
		for _, form := range []string{"sip:%s;phone-context=ims.test@ims.test;user=dialstring", "tel:%s;phone-context=ims.test"} {
			dial := func(code, says string, want state.Target) {
				t.Helper()
				invite := bob.Call("INVITE", fmt.Sprintf(form, code))
				c.converse(bob, server, invite, expectAt(t, server, "INVITE", "sip:annc@ims.test;play="+says))
				if got, _ := c.State().MMTel("bob"); got.ForwardAlways != want {
					t.Errorf("%s forwards to %q, want %q", invite.RequestURI(), got.ForwardAlways, want)
				}
			}
			for _, code := range []string{"*72" + mobile, "%2A72%2B49-171-1234567%23"} {
				dial(code, "forwarding-on;digits=%2B491711234567", mobile)
				dial("*73%23", "forwarding-off", "")
			}
			dial("*21*1001%23", "invalid-number", "")
		}
	})
	runTrunks(t, "nobody else makes a phone dial one", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
		registered(alice, bob)
		k := answers(alice, bob, alice.Call("INVITE", bobsNumber))
		alice.Send(alice.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:*7201711234567@ims.test>"))
		alice.Expect(403, "REFER")
		k.end(alice, bob)
		c.incoming(state.Route{Users: []string{bobsNumber}})
		for _, caller := range []string{"*7201711234567", "(%2a72)01711234567"} { // for a call back
			provider.Call("INVITE", "tel:"+mainNumber, "From: <sip:"+caller+"@provider.test>;tag=1")
			wantText(t, rejects(bob, 486), "!*72", "!%2a72")
		}
	})
	withMediaServer(t, "a subscriber wins", func(_ *testing.T, c *ims, alice, _, _ *Phone) {
		c.Subscriber("door", "sip:*78@ims.test")
		door := c.NewPhone("a", "192.0.2.9:5060", "door", "sip:*78@ims.test")
		registered(door)
		answers(alice, door, alice.Call("INVITE", door.AOR)).end(alice, door)
	})
}
