package trunking

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// Explain decides a call as a worker would, and describes the decision.
func (a *Admin) Explain(ctx context.Context, q api.RouteQuery) (api.Explanation, error) {
	if dial := sipmsg.NewRequest("INVITE", a.identityOf(q.Number)); q.FromTrunk == "" && reach.WithholdOnce(dial, reach.DialledCode(a.State, a.Home.Domain, dial)) {
		q.Number = dialplan.UserOf(dial.RequestURI())
	}
	place, elsewhere := a.dialFrom(ctx, q)
	d, withheld, err := a.decide(q)
	if err != nil {
		return api.Explanation{}, err
	}
	e := api.Explanation{
		Text: place + a.outcome(d, q), Number: d.Number, Emergency: d.Emergency, Local: d.Local, Status: d.Status,
		// Each step below says whether this caller has a number.
		Warnings: a.problems(ctx, func(p dialplan.Problem) bool { return p.Kind != dialplan.NoCallerID }),
	}
	e.Warnings = slices.Concat(e.Warnings, elsewhere, a.notShared(withheld, d.Emergency))
	if identity, ok := a.Home.Identity(a.State, d.Local); ok {
		e.Hops = a.hops(q, d, identity)
	}
	if d.Needs != "" {
		e.Tariff, e.Class, e.Needs = d.Tariff.String(), d.Class, d.Needs
	}
	report, _ := a.Status(ctx, trunkstatus.Query{}) // only for warnings
	if q.FromTrunk != "" && !d.Emergency {
		for _, c := range a.callbacksOf(report, d.Number) {
			e.Warnings = append(e.Warnings, fmt.Sprintf("after an emergency call, %s for %.0f more minutes", c, math.Ceil(time.Until(c.Until).Minutes())))
		}
	}
	for i, s := range d.Steps {
		s.Users = slices.DeleteFunc(slices.Clone(s.Users), dialplan.IsFormer)
		step := api.RouteStep{Route: apiRoute(s.Route), Users: s.Users, Number: s.Number, CallerID: s.CallerID}
		step.Text = cmp.Or(strings.Join(s.Users, ", "), step.Route.Target()) + a.explained("").IfFull(s.Mailbox)
		if q.FromTrunk != "" && reach.IsClosed(a.extension(d.Number).Hours, time.Now()) && !d.Emergency {
			step.Text = "the opening hours of " + d.Number
		}
		if s.Trunk != "" {
			step.Text += a.at(s.Trunk) + fmt.Sprintf(" as %s, caller id %s", strings.TrimSuffix(s.Number+"@"+s.Domain, "@"), cmp.Or(s.CallerID, "none"))
		}
		if s.Ring > 0 {
			step.Text += ", for " + s.Ring.String()
		}
		step.Text += " (route " + s.Route.Match
		if i > 0 && d.Steps[i-1].Route.Match == s.Route.Match && d.Steps[i-1].Route.Priority == s.Route.Priority && a.own(d.Steps[i-1].Trunk) == a.own(s.Trunk) {
			step.Text += fmt.Sprintf("; swaps with step %d by weight", i)
		}
		step.Text += ")"
		step.Hops = a.hops(q, d, s.Users...)
		if called := a.identityOf(d.Number); q.FromTrunk != "" && i == len(d.Steps)-1 && !slices.Contains(s.Users, called) {
			for _, h := range a.explained("").WhenClosed(called) {
				step.Hops = append(step.Hops, api.RouteHop(h))
			}
		}
		e.Steps = append(e.Steps, step)
		if status, _ := statusOf(report, s.Trunk); status.State == trunkstatus.Down {
			e.Warnings = append(e.Warnings, fmt.Sprintf("trunk %s is down: %s", s.Trunk, status.Cause))
		} else if status.State == trunkstatus.Unknown {
			e.Warnings = append(e.Warnings, fmt.Sprintf("trunk %s is skipped: %s", s.Trunk, status.Cause))
		}
		if d.Emergency && s.CallerID == "" {
			e.Warnings = append(e.Warnings, "the emergency services get no number to call back; give trunk "+s.Trunk+" a --number")
		}
		if err := cmp.Or(a.checkUsers(s.Route), a.lapsedRoute(s.Route)); err != nil {
			e.Warnings = append(e.Warnings, err.Error())
		}
	}
	e.Warnings = append(e.Warnings, a.divertsUnshared(e)...)
	if d.Cluster {
		e.Steps = append(e.Steps, api.RouteStep{Text: "the dial plan of the cluster; explain the call there"})
	}
	return e, nil
}

func (a *Admin) decide(q api.RouteQuery) (d dialplan.Decision, withheld []dialplan.Step, err error) {
	uri := strings.TrimSpace(q.Number)
	if !strings.Contains(uri, ":") {
		user, host, _ := strings.Cut(uri, "@")
		uri = "sip:" + url.PathEscape(user) + "@" + cmp.Or(host, a.Home.Domain)
	}
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return d, nil, api.Errorf(api.Invalid, "%.60q is not a number or a URI", q.Number).Advise("write what a phone would dial")
	}
	if q.FromTrunk != "" {
		t, err := a.trunk(q.FromTrunk)
		if err != nil {
			return d, nil, err
		}
		d = dialplan.Incoming(a.State, a.Home.Domain, t, u.User, q.From, "")
		if d = reach.Closed(a.State, a.Home.Domain, d, time.Now()); a.Ring != nil {
			sites := a.Ring.Sites
			sites.Self = sites.Trunks[t.Name].PN
			d, withheld = sites.Arrange(d)
		}
		return d, withheld, nil
	}
	caller := ""
	if q.From != "" {
		sub, err := a.subscriber(q.From)
		if err != nil {
			return d, nil, err
		}
		caller = sub.Identities[0].URI
	}
	if a.Ring != nil {
		d, withheld = a.Ring.Decide(a.State, a.Ring.Sites, caller, uri)
		return d, withheld, nil
	}
	d = dialplan.Outgoing(a.State, a.Home.Domain, caller, a.Home.Target(a.State, uri), "")
	d.Emergency = dialplan.IsEmergency(a.State, a.Home.Domain, uri)
	if len(d.Steps) == 0 && (d.Emergency && len(a.EmergencyNumbers) > 0 || dialplan.Configured(a.State, a.Home, a.EmergencyNumbers, uri)) {
		return dialplan.Decision{Number: d.Number, Emergency: true, Status: 380}, nil, nil
	}
	return d, nil, nil
}

func (a *Admin) outcome(d dialplan.Decision, q api.RouteQuery) string {
	number := cmp.Or(d.Number, q.Number)
	refused := fmt.Sprintf("%s is refused with %d: ", number, d.Status)
	classes := fmt.Sprintf("the tariff is %s and needs the class %s; the caller has %s", d.Tariff, d.Needs, d.Class)
	identity, _ := a.Home.Identity(a.State, d.Local)
	switch {
	case d.Cluster && len(d.Steps) == 0 && !d.Emergency:
		return number + " has no route in the ring, and goes to the cluster"
	case d.Local != "" && (dialplan.Exists(a.State, identity) || dialplan.IsRouteGroup(a.State, identity)):
		return number + " stays in the " + a.network() + ": " + identity
	case d.Local != "" && (service.IsFeatureCode(number) || reach.DialledMailbox(a.State, identity) != ""):
		return number + " stays in the " + a.network() + ": voicemail"
	case d.Local != "" && (reach.IsCode(number) || pickup.IsCode(number)):
		return number + " is a feature code"
	case d.Local != "" && d.HelpLine:
		return number + " is a help line, but no trunk carries it"
	case d.Local != "" && a.Ring != nil:
		return number + " goes to no trunk, and stays in the ring"
	case d.Local != "":
		return number + " goes to no trunk, and is not a subscriber of the built-in HSS"
	case d.Emergency && d.Status != 0:
		return refused + "no trunk carries this emergency call"
	case d.Emergency:
		return number + " is an emergency call, which every class may make"
	case d.HelpLine && d.Status == 0:
		return number + " is a help line, which every class may call"
	case d.Reason == dialplan.ReasonClass:
		return refused + classes
	case d.Reason == dialplan.ReasonBlocked:
		return refused + "a route blocks the number"
	case d.Reason == dialplan.ReasonIncomplete:
		return refused + "the country code or the length is wrong"
	case d.Status != 0:
		return refused + "there is no route"
	case d.Needs != "":
		return number + " is allowed: " + classes
	}
	return number + " is accepted"
}
