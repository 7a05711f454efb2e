// Package operator sets the office of a chain.Site up, and reads its lists, through the admin API.
// It is the part of a chain.Stage that the simulation and real nodes share.
//
// It starts no node and no phone, and adds no subscriber. It returns the API's errors.
package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
)

const (
	// Account is the office's at the provider.
	Account = "5550100"

	trunkName = "provider"
	// patience is for a media server that has just started.
	patience = time.Minute
)

// Operator works at one node of a cluster or a ring.
type Operator struct {
	Context context.Context
	Admin   *api.Client
	Since   time.Time // List has the calls that have ended after it
}

func errorOf(_ any, err error) error { return err }

// Recording returns a WAV file with the tone of a source.
func Recording(source string, d time.Duration) []byte {
	return wav.Encode(chain.Tone(source, int(d.Seconds())*chain.Rate))
}

func dialled(targets ...string) (numbers []string) {
	for _, target := range targets {
		numbers = append(numbers, chain.Dialled("", target))
	}
	return numbers
}

// Connect makes the site's settings, and sends outside calls to a provider.
func (o Operator) Connect(site chain.Site, provider netip.Addr, password string) error {
	errs := []error{errorOf(o.Admin.Set(o.Context, state.CountrySetting, "DE"))}
	for key, setting := range map[string]string{"relay": state.MediaRelaySetting, "srtp": state.MediaSRTPSetting} {
		if value := site["site"].Value(key); value != "" {
			errs = append(errs, errorOf(o.Admin.Set(o.Context, setting, value)))
		}
	}
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Transport, trunk.Number = trunkName, provider.String(), "udp", chain.Public("00")
	trunk.User, trunk.Register, trunk.Share = Account, true, site["site"].Has("ring")
	return errors.Join(append(errs,
		errorOf(o.Admin.PutTrunk(o.Context, api.TrunkChange{Settings: trunk, Password: &password})),
		errorOf(o.Admin.PutRoutes(o.Context, api.RouteChange{Routes: []api.Route{{Match: "any", Trunk: trunkName}}})))...)
}

// Provision adds the site's numbers and mailboxes, as the office guide does.
func (o Operator) Provision(site chain.Site) error {
	ctx, ring := o.Context, ringSeconds
	group := api.RingGroupChange{
		Number: chain.Group, Name: new("Sales"), Members: dialled(site.Members(chain.Group)...), RingSeconds: &ring,
		Overflow: &dialled(site[chain.Group].Value("overflow"))[0], Strategy: new(state.RingAll),
	}
	if site[chain.Group].Has("linear") {
		group.Strategy = new(state.Linear)
	}
	menu := api.AttendantChange{
		Menu:  fmt.Appendf(nil, "menus: {main: {prompt: main.wav, tries: 1, timeout: %v, keys: {1: transfer %s, 2: transfer %s}}}", chain.MenuTimeout, chain.MenuKeys["1"], chain.MenuKeys["2"]),
		Files: map[string][]byte{"main.wav": Recording(chain.Menu, chain.PromptTime)},
	}
	routes := []api.Route{{Match: chain.Public(chain.Route), Users: site.Members(chain.Route), RingSeconds: ring}}
	for _, number := range append([]string{chain.Menu, chain.Group, chain.Room}, chain.Users...) {
		routes = append(routes, api.Route{Match: chain.Public(number), Users: []string{number}})
	}
	errs := []error{errorOf(o.Admin.SetRoom(ctx, api.RoomChange{Number: chain.Room}))}
	for _, user := range chain.Users {
		if site[user].Has("mailbox") {
			errs = append(errs, o.addMailbox(user))
		}
	}
	if errs = append(errs, errorOf(o.Admin.SetRingGroup(ctx, group))); site[chain.Group].Has("team") {
		errs = append(errs, eventually.Poll(patience, func() error {
			return errorOf(o.Admin.SetMailbox(ctx, chain.Group, api.MailboxChange{Members: chain.Users}))
		}))
	}
	return errors.Join(append(errs,
		eventually.Poll(patience, func() error { return errorOf(o.Admin.SetAttendant(ctx, chain.Menu, menu)) }),
		eventually.Poll(patience, func() error { return errorOf(o.Admin.PutRoutes(ctx, api.RouteChange{Routes: routes})) }))...)
}

// Clear removes the services, mailboxes and the route that the next site may not have.
func (o Operator) Clear(site chain.Site) error {
	errs := []error{
		errorOf(o.Admin.RemoveRoutes(o.Context, api.RouteRemoval{Route: api.Route{Incoming: true, Match: chain.Public(chain.Route)}})),
		errorOf(o.Admin.SetRingGroup(o.Context, api.RingGroupChange{Number: chain.Group, Overflow: new(api.TargetOff)})),
	}
	for _, user := range chain.Users {
		off := new(api.TargetOff)
		errs = append(errs, errorOf(o.Admin.SetUserServices(o.Context, api.ServicesChange{
			User: user, Forward: off, ForwardBusy: off, ForwardNoAnswer: off, ForwardUnreachable: off, AlsoRing: off, PickupGroup: off,
			DoNotDisturb: new(false), NoCallWaiting: new(false),
		})))
	}
	for _, user := range chain.Users {
		if site[user].Has("mailbox") {
			errs = append(errs, o.Admin.RemoveMailbox(o.Context, user))
		}
	}
	return errors.Join(errs...)
}

// Set carries out an action that changes a user's services.
func (o Operator) Set(a chain.Action) error {
	change, target, on := api.ServicesChange{User: a.Party}, &dialled(a.Target)[0], new(a.Target == "on")
	switch a.Verb {
	case "forward":
		change.Forward = target
	case "forward-busy":
		change.ForwardBusy = target
	case "forward-no-answer":
		change.ForwardNoAnswer = target
	case "forward-unreachable":
		change.ForwardUnreachable = target
	case "also-ring":
		change.AlsoRing = target
	case "dnd":
		change.DoNotDisturb = on
	case "no-call-waiting":
		change.NoCallWaiting = on
	case "pickup-group":
		change.PickupGroup = target // "on" is its name
	default:
		return fmt.Errorf("%q is no service", a.Verb)
	}
	return errorOf(o.Admin.SetUserServices(o.Context, change))
}

// Leftovers returns the calls that the call list or the trunk still has.
func (o Operator) Leftovers() error {
	calls, err := o.Admin.Calls(o.Context, api.CallQuery{})
	errs := []error{err}
	for _, c := range calls.Calls {
		errs = append(errs, fmt.Errorf("call list still has %s to %s, %s", c.From, c.To, c.State))
	}
	trunk, err := o.Admin.Trunk(o.Context, trunkName)
	if trunk.Calls > 0 {
		err = fmt.Errorf("the trunk still has %d calls", trunk.Calls)
	}
	return errors.Join(append(errs, err)...)
}

// List is that of chain.Stage.
func (o Operator) List(missedBy string) (lines []chain.Listed, err error) {
	page, err := o.Admin.EndedCalls(o.Context, api.CallRecordQuery{Since: o.Since, User: missedBy, Missed: missedBy != "", ByCall: true, Limit: 100})
	for _, c := range page.Calls {
		line := chain.Listed{
			Caller: api.Number(cmp.Or(c.Caller, c.From)), Dialled: c.Dialled, Answerer: cmp.Or(c.AnsweredBy, api.Number(c.Callee)),
			Start: c.Start, Answer: c.Answer, End: c.End, Missed: c.Missed, ICID: c.ICID,
		}
		for _, r := range c.Legs {
			text := fmt.Sprintf("%s to %s (%s) for %v from %v: %d %s", api.Number(r.Caller), api.Number(r.To), api.Number(r.Callee), r.End.Sub(r.Start), r.Start.Sub(c.Start), r.Status, r.Result())
			line.Legs = append(line.Legs, chain.ListedLeg{ID: r.ID, ICID: r.ICID, CalleeICID: r.CalleeICID, Parent: r.Parent, Reason: r.LegReason, Text: text})
		}
		lines = append(lines, line)
	}
	return lines, err
}

// Talks is that of chain.Stage.
func (o Operator) Talks() (talks []chain.Talk, err error) {
	list, err := o.Admin.Calls(o.Context, api.CallQuery{State: "confirmed"})
	for _, c := range list.Calls {
		talks = append(talks, chain.Talk{Caller: api.Number(c.From), Answerer: c.Answerer()})
	}
	return talks, err
}

// Messages is that of chain.Stage.
func (o Operator) Messages(user string) (int, error) {
	box, err := o.Admin.Mailbox(o.Context, user)
	return len(box.Messages), err
}
