package operator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

var ringSeconds = int(chain.RingTime.Seconds())

func (o Operator) addMailbox(user string) error {
	box := api.MailboxChange{RingSeconds: ringSeconds, Greeting: Recording(chain.MailboxPrefix+user, chain.GreetingTime)}
	return eventually.Poll(patience, func() error { return errorOf(o.Admin.SetMailbox(o.Context, user, box)) })
}

// Edit carries out an action of chain.Operator that changes a mailbox, a group or a route.
func (o Operator) Edit(a chain.Action) error {
	switch targets := dialled(strings.Split(a.Value, ",")...); {
	case a.Verb == "mailbox":
		return o.addMailbox(a.Target)
	case a.Verb == "route":
		return o.replaceRoute(api.Route{Match: chain.Public(a.Target), Users: []string{a.Target}})
	case a.Verb == "members" && a.Target == chain.Route:
		return o.replaceRoute(api.Route{Match: chain.Public(a.Target), Users: targets, RingSeconds: ringSeconds})
	case a.Verb == "members":
		return errorOf(o.Admin.SetRingGroup(o.Context, api.RingGroupChange{Number: a.Target, Members: targets}))
	case a.Verb == "overflow":
		return errorOf(o.Admin.SetRingGroup(o.Context, api.RingGroupChange{Number: a.Target, Overflow: &targets[0]}))
	}
	return fmt.Errorf("%q is no edit", a.Verb)
}

func (o Operator) replaceRoute(r api.Route) error {
	return errors.Join(
		errorOf(o.Admin.RemoveRoutes(o.Context, api.RouteRemoval{Route: api.Route{Incoming: true, Match: r.Match}})),
		errorOf(o.Admin.PutRoutes(o.Context, api.RouteChange{Routes: []api.Route{r}})))
}

// Belongings is that of chain.Stage, as far as the admin API shows them.
func (o Operator) Belongings(user string) (all []string, _ error) {
	list, errServices := o.Admin.UserServices(o.Context, user)
	box, err := o.Admin.Mailbox(o.Context, user)
	if err = errors.Join(errServices, err); err != nil {
		return nil, err
	}
	u := list[0]
	for what, has := range map[string]bool{
		"a forwarding":    cmp.Or(u.Forward, u.ForwardBusy, u.ForwardNoAnswer, u.ForwardUnreachable, u.AlsoRing) != api.CallTarget{},
		"a service":       u.DoNotDisturb || u.NoCallWaiting || u.PickupGroup != "",
		chain.Mailbox:     box.Enabled || u.Line.MailboxSeconds > 0,
		"messages":        len(box.Messages) > 0,
		"a group":         len(u.Line.Groups) > 0,
		"a public number": len(u.Line.PublicNumbers) > 0,
		"calls of others": len(u.Line.TargetOf) > 0,
	} {
		if has {
			all = append(all, what)
		}
	}
	slices.Sort(all)
	return all, nil
}
