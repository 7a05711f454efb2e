package cscftest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/emergency/emergencytest"
	"bellwether/cscf/sipmsg"
)

// dialPlanAdmin is what an operator's commands run.
func (c *ims) dialPlanAdmin() api.DialPlanSource {
	return &trunking.Admin{
		State: c.State(), Home: home.Network{Domain: Domain}, Refusal: trunking.Refused, Record: func(context.Context, string, string, string) {},
		Identity: func(name string) (string, error) { return "sip:" + name + "@" + Domain, nil },
		Propose: func(_ context.Context, cmd state.Command) error {
			c.Apply(cmd)
			return nil
		},
		Status: func(ctx context.Context, q trunkstatus.Query) (trunkstatus.Report, error) {
			c.Settle()
			return role.AskOnce(ctx, role.Sender(c.at(1).Query).To(1), trunkstatus.ReportQuery, q)
		},
	}
}

func TestEveryEmergencyCallLeavesAndIsCalledBack(t *testing.T) {
	runTrunks(t, "in a cluster", func(t *testing.T, c *ims) {
		set := func(name, value string) { c.Apply(state.Command{Set: &state.Set{Name: name, Value: value}}) }
		set(state.CountrySetting, emergencytest.Country)
		c.Subscriber("21", "sip:21@ims.test")
		c.Subscriber("22", "sip:22@ims.test")
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		phone, provider := c.NewPhone("b", "192.0.2.21:5060", "21", "sip:21@ims.test"), c.trunk(1, state.Trunk{Number: emergencytest.MainNumber})
		registered(phone)
		connect := func(from, to *Phone, uri string, headers []string) (*sipmsg.Message, func()) {
			k := answers(from, to, from.Call("INVITE", uri, headers...))
			return k.got, func() { k.end(from, to) }
		}
		emergencytest.Network{
			Admin: c.dialPlanAdmin, Set: set, Domain: Domain, Trunk: "t1", Caller: "21", Absent: "22",
			CallOut: func(uri string, headers ...string) (*sipmsg.Message, func()) {
				return connect(phone, provider, uri, headers)
			},
			CallIn: func(number string, headers ...string) (*sipmsg.Message, func()) {
				return connect(provider, phone, "sip:"+number+"@127.0.0.1", headers)
			},
			CallPast: func(uri string, refusals int) (invites []*sipmsg.Message, hangUp func()) {
				sent := phone.Call("INVITE", uri)
				for range refusals {
					invites = append(invites, rejects(provider, 404))
				}
				k := answers(phone, provider, sent)
				return append(invites, k.got), func() { k.end(phone, provider) }
			},
			Refused: func(number string, headers ...string) {
				invite := provider.Call("INVITE", "sip:"+number+"@127.0.0.1", headers...)
				c.Sleep(time.Second)
				phone.Silent()
				provider.AckRefusal(invite, provider.Next())
				provider.Drain() // the retransmissions
			},
		}.Run(t)
	})
}

// callbackOffice has a main number that rings bob. carol has no number of her own.
type callbackOffice struct {
	*ims
	provider, reception, caller *Phone
}

func runCallback(t *testing.T, name string, test func(*testing.T, callbackOffice)) {
	t.Helper()
	runTrunks(t, name, func(t *testing.T, c *ims) {
		o := callbackOffice{c, c.trunk(1, state.Trunk{Number: mainNumber}), c.bob(), c.carol()}
		c.incoming(state.Route{Users: []string{bobAOR}})
		o.reception.Register("Expires: 600000")
		o.caller.Register("Expires: 600000")
		test(t, o)
	})
}

func (o callbackOffice) dials112(from *Phone) {
	answers(from, o.provider, from.Call("INVITE", "sip:112@ims.test")).end(from, o.provider)
}

func (o callbackOffice) callIn(headers ...string) *sipmsg.Message {
	return o.provider.Call("INVITE", "sip:"+mainNumber+"@127.0.0.1", headers...)
}

// rings wants a call to the main number to reach a phone, and returns the phone's INVITE.
func (o callbackOffice) rings(p *Phone, headers ...string) *sipmsg.Message {
	k := answers(o.provider, p, o.callIn(headers...))
	k.end(o.provider, p)
	return k.got
}

func TestTheCallbackAfterAnEmergencyCall(t *testing.T) {
	runCallback(t, "it lasts 30 minutes, also across a failover", func(t *testing.T, o callbackOffice) {
		wantText(t, o.rings(o.reception, "Priority: PSAP-Callback"), "!Priority")
		o.dials112(o.caller)
		o.failOverAll()
		o.Sleep(29 * time.Minute)
		o.rings(o.caller)
		o.reception.Silent()
		o.Sleep(time.Minute)
		o.rings(o.reception)
		o.caller.Silent()
	})
	runCallback(t, "it counts from the end of a long call", func(_ *testing.T, o callbackOffice) {
		k := answers(o.caller, o.provider, o.caller.Call("INVITE", "sip:112@ims.test"))
		o.Sleep(40 * time.Minute)
		o.failOverAll()
		k.end(o.caller, o.provider)
		o.Sleep(29 * time.Minute)
		o.rings(o.caller)
	})
	runCallback(t, "it follows a call that failed", func(t *testing.T, o callbackOffice) {
		invite := o.caller.Call("INVITE", "sip:112@ims.test")
		rejects(o.provider, 486)
		wantText(t, rejects(o.provider, 486), "INVITE sip:110@")
		isRefused(o.caller, invite, 486)
		o.rings(o.caller)
	})
	runCallback(t, "what the operator has ended stays so after a failover", func(t *testing.T, o callbackOffice) {
		o.dials112(o.caller)
		if got := trunking.Callbacks(o.trunkReport("")); len(got) != 1 || got[0].String() != "calls to "+mainNumber+" ring sip:carol@ims.test first" {
			t.Errorf("the callbacks are %v", got)
		}
		e, err := o.dialPlanAdmin().Explain(t.Context(), api.RouteQuery{Number: mainNumber, FromTrunk: "t1"})
		if err != nil || !strings.Contains(strings.Join(e.Warnings, "\n"), "ring sip:carol@ims.test first for 30 more minutes") {
			t.Errorf("the call is explained as %+v, %v", e, err)
		}
		for _, want := range []string{"", "no emergency caller"} {
			_, err := o.dialPlanAdmin().EndCallback(t.Context(), api.CallbackEnd{Number: "030 5550 1000"})
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		o.failOverAll()
		o.rings(o.reception)
	})
	runCallback(t, "unanswered, it takes its usual way, also across a failover", func(t *testing.T, o callbackOffice) {
		o.dials112(o.caller)
		invite := o.callIn()
		ringing := o.caller.Expect(0, "INVITE")
		o.caller.Answer(ringing, 180)
		o.provider.Expect(180, "INVITE")
		o.Sleep(20 * time.Second)
		o.failOverAll()
		o.Sleep(time.Second)
		o.caller.Answer(o.caller.Expect(0, "INVITE"), 180) // the successor retransmits it
		o.reception.Silent()
		o.caller.Drain()
		o.Sleep(9 * time.Second)
		o.caller.Answer(o.caller.Expect(0, "CANCEL"), 200)
		o.caller.Answer(ringing, 487)
		o.provider.Drain()
		k := answers(o.provider, o.reception, invite)
		wantText(t, k.got, "!Priority")
		k.end(o.provider, o.reception)
	})
	for name, refusal := range map[string]struct {
		status  int
		headers []string
	}{"declines": {status: 603}, "is busy": {status: 486}, "forwards": {302, []string{"Contact: <sip:alice@ims.test>"}}} {
		runCallback(t, "the usual way follows a phone that "+name, func(_ *testing.T, o callbackOffice) {
			deputy := o.alice()
			registered(deputy)
			o.dials112(o.caller)
			invite := o.callIn()
			rejects(o.caller, refusal.status, refusal.headers...)
			deputy.Silent()
			answers(o.provider, o.reception, invite).end(o.provider, o.reception)
		})
	}
	runCallback(t, "all callers ring, but none of their other phones", func(_ *testing.T, o callbackOffice) {
		o.Subscriber("dave", "sip:dave@ims.test")
		second, atHome := o.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test"), o.NewPhone("a", "192.0.2.33:5060", "carol", "sip:carol@ims.test")
		registered(second, atHome)
		o.Sleep(time.Second)
		o.dials112(o.caller)
		o.dials112(second)
		invite := o.callIn()
		rejects(second, 603)
		answers(o.provider, o.caller, invite).end(o.provider, o.caller)
		atHome.Silent()
		o.reception.Silent()
	})
	runCallback(t, "a phone that has moved is found among its user's", func(_ *testing.T, o callbackOffice) {
		o.dials112(o.caller)
		o.caller.Register("Expires: 0")
		moved := o.NewPhone("a", "192.0.2.33:5060", "carol", "sip:carol@ims.test")
		registered(moved)
		invite := o.callIn()
		rejects(o.caller, 480)
		answers(o.provider, moved, invite).end(o.provider, moved)
	})
	runCallback(t, "a phone rings without a registration, also after a failover", func(_ *testing.T, o callbackOffice) {
		o.dials112(o.caller)
		o.caller.Register("Expires: 0")
		o.failOverAll()
		o.rings(o.caller)
		o.reception.Silent()
	})
	runCallback(t, "a phone rings that has called from outside its user's networks", func(_ *testing.T, o callbackOffice) {
		o.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		o.Apply(state.Command{DialPlan: &state.DialPlanChange{PutCaller: &state.Caller{IMPI: "carol", Networks: "203.0.113.0/24"}}})
		o.Sleep(time.Second)
		invite := o.caller.SendChallenged(o.caller.Request("INVITE", "sip:112@ims.test"))
		answers(o.caller, o.provider, invite).end(o.caller, o.provider)
		o.rings(o.caller)
		o.reception.Silent()
	})
	runCallback(t, "a phone that has connected anew rings beside its old binding", func(_ *testing.T, o callbackOffice) {
		k := answers(o.caller, o.provider, o.caller.Call("INVITE", "sip:112@ims.test"))
		o.Sleep(time.Second)
		anew := o.NewPhone("a", "192.0.2.3:6000", "carol", "sip:carol@ims.test")
		registered(anew)
		o.Sleep(time.Second)
		k.end(o.caller, o.provider)
		o.rings(anew)
	})
	runCallback(t, "a handset rings by its normal registration, or else by its emergency one", func(_ *testing.T, o callbackOffice) {
		const instance = `;+sip.instance="<urn:gsma:imei:35-1>"`
		o.caller.Register("Contact: <sip:192.0.2.3:5060>" + instance)
		bearer := o.NewPhone("a", "192.0.2.77:5060", "carol", "sip:carol@ims.test")
		bearer.Register("Contact: <sip:192.0.2.77:5060;sos>" + instance)
		o.Sleep(time.Second)
		o.dials112(bearer)
		o.rings(o.caller)
		bearer.Silent()
		o.caller.Register("Contact: <sip:192.0.2.3:5060>" + instance + ";expires=0")
		o.rings(bearer)
	})
	runCallback(t, "no application server sees it", func(_ *testing.T, o callbackOffice) {
		as := o.appServer(2)
		o.dials112(o.caller)
		o.setCriteria("carol", criterion(1, as.uri(), required, termCase))
		o.rings(o.caller)
		as.Silent()
	})
	runCallback(t, "the provider may name the number by its last digits", func(_ *testing.T, o callbackOffice) {
		o.dials112(o.caller)
		answers(o.provider, o.caller, o.provider.Call("INVITE", "sip:1000@127.0.0.1")).end(o.provider, o.caller)
		isRefused(o.provider, o.provider.Call("INVITE", "sip:000@127.0.0.1"), 404)
	})
	runCallback(t, "an extension of a PBX is called back over its trunk", func(t *testing.T, o callbackOffice) {
		pbx := o.trunk(2, state.Trunk{})
		o.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "*", From: "t2", Trunk: "t1"}))
		answers(pbx, o.provider, pbx.Call("INVITE", "sip:112@127.0.0.1", "From: <sip:801@pbx.test>;tag=x")).end(pbx, o.provider)
		wantText(t, o.rings(pbx), "INVITE sip:801@", "Priority: psap-callback", "!Bellwether-")
		invite := o.callIn()
		rejects(pbx, 486)
		answers(o.provider, o.reception, invite).end(o.provider, o.reception)
	})
}
