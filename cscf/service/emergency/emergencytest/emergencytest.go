// Package emergencytest is the table of emergency calls, which the tests of a cluster and of a ring
// both run: each way to dial one, under each service, class, limit and closed hour of the caller.
//
// It starts no role and decides nothing; a Network brings the real ones, in virtual time.
//
// Invariant: the call leaves with the service's number and a caller id, and the callback rings the
// caller's phone. A new feature adds a way or a condition. Failure mode: the test fails.
package emergencytest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
)

// The installation of a Network. It is in Norway, where each service has its own number.
const (
	Country    = "NO"
	MainNumber = "+4721000000" // of the trunk
	Dispatcher = "+4722669050"

	direct   = "+4721000021"
	ordinary = "22000000"
)

// Network is a cluster or a ring with one trunk, which has MainNumber and the route any.
type Network struct {
	Admin  func() api.DialPlanSource // whose changes are in force when they return
	Set    func(name, value string)
	Domain string
	Trunk  string
	// The phone of Caller is registered, and that of Absent is not.
	Caller, Absent string
	// Short leaves only the last condition, which has most of the others.
	Short bool

	// CallOut has the caller dial, and the provider answer. It returns the provider's INVITE.
	CallOut func(uri string, headers ...string) (invite *sipmsg.Message, hangUp func())
	// CallIn has the provider call a number, and the caller's phone answer. It returns the phone's INVITE.
	CallIn func(number string, headers ...string) (invite *sipmsg.Message, hangUp func())
	// Refused has the provider call a number. It fails unless the call is refused and no phone rings.
	Refused func(number string, headers ...string)
	// CallPast is CallOut for a provider that first refuses some INVITEs with 404. It returns them all.
	CallPast func(uri string, refusals int) (invites []*sipmsg.Message, hangUp func())
}

// way is one to dial an emergency number. DOMAIN stands for that of the Network.
type way struct{ uri, header, leavesAs string }

var ways = []way{
	{uri: "sip:112@DOMAIN", leavesAs: "112"},
	{uri: "sip:113@DOMAIN;user=phone", leavesAs: "113"},
	{uri: "tel:110", leavesAs: "110"},
	{uri: "tel:113;phone-context=DOMAIN", leavesAs: "113"},
	{uri: "sip:+47113@DOMAIN", leavesAs: "113"},
	{uri: "sip:113%23@DOMAIN", leavesAs: "113"},
	{uri: "sip:9113@DOMAIN", leavesAs: "113"},   // behind the access code
	{uri: "sip:*67113@DOMAIN", leavesAs: "113"}, // behind the code that withholds the number
	{uri: "sip:7777@DOMAIN", leavesAs: "7777"},  // the operator's own
	{uri: "sip:113@DOMAIN", header: "Privacy: id", leavesAs: "113"},
	{uri: "urn:service:sos", leavesAs: "112"},
	{uri: "urn:service:sos.ambulance", leavesAs: "113"},
	{uri: "URN:service:SOS.Fire", leavesAs: "110"},
	{uri: "urn:service:sos.police", leavesAs: "112"},
	{uri: "urn:service:sos.animal-control", leavesAs: "112"},
}

// condition is what may stand between a caller and the emergency services, in either direction.
type condition struct {
	name     string
	services api.ServicesChange
	caller   api.CallerChange
	routes   []api.Route // beside the route any, and the access code
	closed   string      // a number whose night switch is on
	maxCalls int         // of the trunk

	inCall bool   // the caller has another outside call
	shown  string // "": MainNumber
}

func (n Network) conditions() []condition {
	own := api.Route{Match: direct, Users: []string{n.Caller}}
	withDID := func(name string, s api.ServicesChange) condition {
		return condition{name: name, services: s, routes: []api.Route{own}, shown: direct}
	}
	yes := new(true)
	return []condition{
		{name: "the number has no route"},
		{name: "the number rings somebody else", routes: []api.Route{{Match: MainNumber, Users: []string{n.Absent}}}},
		{name: "the number is blocked", routes: []api.Route{{Incoming: true, Match: MainNumber, Block: true}}},
		{name: "a caller id without a route", caller: api.CallerChange{CallerID: direct}, shown: direct},
		{name: "an emergency caller id", caller: api.CallerChange{CallerID: "+4780000021", EmergencyCallerID: direct}, shown: direct},
		{name: "the number is closed", routes: []api.Route{own}, closed: direct, shown: direct},
		{name: "the extension is closed", routes: []api.Route{own}, closed: n.Caller, shown: direct},
		withDID("do not disturb", api.ServicesChange{DoNotDisturb: yes}),
		withDID("all calls are forwarded", api.ServicesChange{Forward: &n.Absent}),
		withDID("the dispatcher is blocked", api.ServicesChange{Block: []string{"+47*"}}),
		withDID("anonymous callers are blocked", api.ServicesChange{BlockAnonymous: yes}),
		{name: "the number is always withheld", services: api.ServicesChange{Withhold: yes}},
		{name: "the class internal", caller: api.CallerChange{Class: "internal"}},
		{name: "the class international", caller: api.CallerChange{Class: "international"}},
		{name: "the class premium", caller: api.CallerChange{Class: "premium"}},
		{name: "a route blocks all numbers", routes: []api.Route{{Match: "any", Block: true}, {Match: "11", Block: true}}},
		{name: "the caller's limit of calls", caller: api.CallerChange{MaxCalls: "1"}, inCall: true},
		{name: "the trunk's limit of calls", maxCalls: 1, inCall: true},
		{
			name: "all at once", routes: []api.Route{own}, shown: direct, closed: direct, maxCalls: 1, inCall: true, caller: api.CallerChange{MaxCalls: "1", MaxMinutes: "1"},
			services: api.ServicesChange{DoNotDisturb: yes, Forward: &n.Absent, Block: []string{"+47*"}, BlockAnonymous: yes, Withhold: yes},
		},
	}
}

// Run tries each way under each condition.
func (n Network) Run(t *testing.T) {
	n.Set("dial.emergency_numbers", "112,7777")
	succeeds(t)(n.Admin().PutRoutes(t.Context(), api.RouteChange{Routes: []api.Route{{Match: "9", Trunk: n.Trunk, Strip: 1}}}))
	conditions := n.conditions()
	if n.Short {
		conditions = conditions[len(conditions)-1:]
	}
	for _, c := range conditions {
		t.Log(c.name)
		undo := n.apply(t, c)
		if c.inCall {
			_, hangUp := n.CallOut("sip:" + ordinary + "@" + n.Domain)
			undo = append(undo, hangUp)
		}
		for _, w := range ways {
			n.try(t, c, w)
		}
		for _, f := range undo {
			f()
		}
	}
	n.tryOtherNumbers(t)
}

// tryOtherNumbers has the provider know only the last of the country's numbers that a call tries.
func (n Network) tryOtherNumbers(t *testing.T) {
	for uri, want := range map[string][]string{
		"urn:service:sos":      {"112", "113", "110"},
		"urn:service:sos.fire": {"110", "112"},
		"sip:9113@" + n.Domain: {"113", "112", "110"},
		"sip:7777@" + n.Domain: {"7777", "112"},
	} {
		invites, hangUp := n.CallPast(uri, len(want)-1)
		for i, invite := range invites {
			asserted, _ := invite.Value(sipmsg.PAssertedIdentity)
			if !strings.HasPrefix(invite.RequestURI(), "sip:"+want[i]+"@") || !strings.Contains(asserted, "sip:"+MainNumber+"@") {
				t.Errorf("%s: want attempt %d to call %s and to show %s, got\n%s", uri, i+1, want[i], MainNumber, invite.Bytes())
			}
		}
		hangUp()
		succeeds(t)(n.Admin().EndCallback(t.Context(), api.CallbackEnd{Number: MainNumber}))
	}
}

func (n Network) try(t *testing.T, c condition, w way) {
	name, shown := fmt.Sprintf("%s, %s %s", c.name, w.uri, w.header), c.shown
	if shown == "" {
		shown = MainNumber
	}
	dispatcher := []string{"From: <sip:" + Dispatcher + "@provider.test>;tag=psap"}
	if c.services.BlockAnonymous != nil {
		dispatcher = append(dispatcher, "Privacy: id")
	}
	n.Refused(shown, append(dispatcher, "Priority: psap-callback", "Bellwether-Trunk: ;callback=")...)

	var headers []string
	if w.header != "" {
		headers = []string{w.header}
	}
	invite, hangUp := n.CallOut(strings.ReplaceAll(w.uri, "DOMAIN", n.Domain), headers...)
	asserted, _ := invite.Value(sipmsg.PAssertedIdentity)
	if !strings.HasPrefix(invite.RequestURI(), "sip:"+w.leavesAs+"@") || !strings.Contains(asserted, "sip:"+shown+"@") || invite.WithholdsIdentity() {
		t.Errorf("%s: want a call to %s that shows %s, got\n%s", name, w.leavesAs, shown, invite.Bytes())
	}
	hangUp()

	invite, hangUp = n.CallIn(shown, dispatcher...)
	if text := string(invite.Bytes()); !strings.Contains(text, "Priority: psap-callback") || strings.Contains(text, "Bellwether-Trunk") {
		t.Errorf("%s: the phone gets\n%s", name, text)
	}
	hangUp()
	succeeds(t)(n.Admin().EndCallback(t.Context(), api.CallbackEnd{Number: shown}))
}

func succeeds(t *testing.T) func(api.DialPlanResult, error) {
	return func(_ api.DialPlanResult, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// apply brings a condition about by an operator's commands, and returns what ends it.
func (n Network) apply(t *testing.T, c condition) (undo []func()) {
	ctx, ok := context.WithoutCancel(t.Context()), succeeds(t)
	off, no, reset := new(api.TargetOff), new(false), "default"
	c.services.User, c.caller.User = n.Caller, n.Caller
	ok(n.Admin().SetUserServices(ctx, c.services))
	ok(n.Admin().SetCaller(ctx, c.caller))
	undo = append(undo, func() {
		ok(n.Admin().SetUserServices(ctx, api.ServicesChange{User: n.Caller, Forward: off, DoNotDisturb: no, Withhold: no, BlockAnonymous: no, Unblock: []string{"all"}}))
		ok(n.Admin().SetCaller(ctx, api.CallerChange{User: n.Caller, Class: reset, CallerID: reset, EmergencyCallerID: reset, MaxCalls: reset, MaxMinutes: reset}))
	})
	for _, r := range c.routes {
		ok(n.Admin().PutRoutes(ctx, api.RouteChange{Routes: []api.Route{r}}))
		undo = append(undo, func() { ok(n.Admin().RemoveRoutes(ctx, api.RouteRemoval{Route: r})) })
	}
	if c.closed != "" {
		ok(n.Admin().SetHours(ctx, api.HoursChange{Number: c.closed, Closed: &n.Absent}))
		ok(n.Admin().SetNight(ctx, api.NightSwitch{Number: c.closed, On: true}))
		undo = append(undo, func() { ok(n.Admin().RemoveExtension(ctx, api.ExtensionRemoval{Number: c.closed, Part: "hours"})) })
	}
	trunk, err := n.Admin().Trunk(ctx, n.Trunk)
	trunk.MaxCalls = c.maxCalls
	ok(api.DialPlanResult{}, err)
	ok(n.Admin().PutTrunk(ctx, api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true}))
	return undo
}
