package configure

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/provisioning/configtext"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/vet"
)

func (d *draft) exportTrunks(e *export) {
	standard := api.DefaultTrunk()
	for _, t := range d.plan.State.Trunks() {
		s := d.plan.TrunkSettings(t)
		if (s.From == state.FromUser) == (s.User != "") {
			s.From = ""
		}
		e.Trunks = append(e.Trunks, api.ConfigTrunk{
			Name: s.Name, Server: strings.TrimPrefix(s.Server, "sip:"), Proxy: strings.TrimPrefix(s.Proxy, "sip:"), Transport: s.Transport,
			User: s.User, AuthUser: s.AuthUser, Register: s.Register, Number: s.Number, Source: s.Sources, MaxCalls: s.MaxCalls, Class: s.Class,
			Expires: api.Seconds(unless(standard.ExpiresSeconds, s.ExpiresSeconds)), Probe: optional(api.Seconds(standard.ProbeSeconds), api.Seconds(s.ProbeSeconds)),
			Format: unless(standard.Format, s.Format), From: s.From, CallerIDHeader: s.CallerIDHeader, CalledHeader: s.CalledHeader, AllowRefer: s.AllowRefer,
			Relay: unless(standard.Relay, s.Relay), SpreadMedia: s.SpreadMedia, SRTP: s.SRTP && !s.RequireSRTP, RequireSRTP: s.RequireSRTP,
			PN: s.PN, Share: s.Share, ShareEmergency: s.ShareEmergency, ClientCert: hiddenIf(t.ClientCert != ""), CA: s.CA,
		})
		e.secret(t.User+t.AuthUser != "" && t.Password == "", "trunk", t.Name, "password")
	}
}

// valueOf returns a secret for a change in which nil keeps the stored one, and "" removes it.
func valueOf(s *api.Secret) *string {
	if s.Given() || s != nil && s.None {
		return &s.Value
	}
	return nil
}

func trunkChange(c *api.ConfigTrunk, exists bool) api.TrunkChange {
	standard := api.DefaultTrunk()
	change := api.TrunkChange{Replace: exists, Password: valueOf(c.Password), ClientCert: valueOf(c.ClientCert), Settings: api.TrunkSettings{
		Name: c.Name, Server: c.Server, Proxy: c.Proxy, Transport: c.Transport,
		User: c.User, AuthUser: c.AuthUser, Register: c.Register, Number: c.Number, Sources: c.Source, MaxCalls: c.MaxCalls, Class: c.Class,
		ExpiresSeconds: cmp.Or(int(c.Expires), standard.ExpiresSeconds), ProbeSeconds: int(*cmp.Or(c.Probe, new(api.Seconds(standard.ProbeSeconds)))),
		Format: cmp.Or(c.Format, standard.Format), From: c.From, CallerIDHeader: c.CallerIDHeader, CalledHeader: c.CalledHeader, AllowRefer: c.AllowRefer,
		Relay: cmp.Or(c.Relay, standard.Relay), SpreadMedia: c.SpreadMedia, SRTP: c.SRTP, RequireSRTP: c.RequireSRTP,
		PN: c.PN, Share: c.Share, ShareEmergency: c.ShareEmergency, CA: c.CA,
	}}
	if c.ClientKey.Given() {
		change.ClientKey = c.ClientKey.Value
	}
	return change
}

func (t *trial) tryTrunks() {
	for i := range t.request.Config.Trunks {
		c, name := &t.request.Config.Trunks[i], "trunk "+t.request.Config.Trunks[i].Name
		if differs := t.name(name, c); !differs {
			continue
		}
		old, exists := t.plan.State.Trunk(c.Name)
		warnings := len(t.result.Warnings)
		passed := t.dial(name, "", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
			return plan.PutTrunk(ctx, trunkChange(c, exists))
		})
		if !passed {
			continue
		}
		now, _ := t.plan.State.Trunk(c.Name)
		if c.ClientCert != nil && !c.ClientCert.None && now.ClientCert == "" {
			t.waiting = append(t.waiting, api.MissingSecret{Kind: "trunk", Name: c.Name, Field: "client-cert"})
		}
		if exists && reflect.DeepEqual(old, now) { // they were given when it was stored
			t.result.Warnings = t.result.Warnings[:warnings]
		} else {
			t.noteTrunkSecrets(name, cmp.Or(old, new(state.Trunk)), now)
		}
	}
}

func (t *trial) noteTrunkSecrets(name string, old, now *state.Trunk) {
	switch {
	case old.Password == now.Password:
	case old.Password == "":
		t.supply(name, "password")
	case now.Password == "":
		t.unseen[name] = append(t.unseen[name], api.FieldChange{Field: "password", Old: "stored", New: api.ConfigNone})
		t.loseSecret(name, "password")
	default:
		t.replaceSecret(name, "password")
	}
	if old.ClientCert != "" && now.ClientCert != "" && old.ClientCert+old.ClientKey != now.ClientCert+now.ClientKey {
		t.replaceSecret(name, "client-cert")
	}
}

// anyMatch is the match of a route for all numbers.
const anyMatch = "any"

// configRoute returns a stored route as a file has it.
func (d *draft) configRoute(r api.Route) api.ConfigRoute {
	c := api.ConfigRoute{
		Match: r.Match, FromTrunk: r.FromTrunk, Trunk: r.Trunk, User: mapped(r.Users, d.short), Voicemail: d.short(r.Voicemail), Subscribers: r.Subscribers, Block: r.Block,
		Priority: optional(trunking.DefaultPriority(r), *r.Priority), Weight: unless(1, r.Weight), Ring: api.Seconds(r.RingSeconds), Strip: r.Strip, Prepend: r.Prepend, Class: r.Class,
	}
	if c.Incoming = r.Incoming && !impliesIncoming(&c); r.Match == "*" || r.Match == "+" {
		c.Match = anyMatch
	}
	return c
}

func impliesIncoming(c *api.ConfigRoute) bool {
	return c.FromTrunk != "" || len(c.User) > 0 || c.Voicemail != "" || c.Subscribers
}

func routeName(c api.ConfigRoute) string { return "route " + configtext.RouteName(c) }

func (d *draft) exportRoutes(e *export) {
	shortened := map[string]bool{} // the routes that have lost a user, which may then be the same as another
	for stored, live := range d.plan.StoredRoutes() {
		c := d.configRoute(live)
		if live.Target() == "" {
			c = d.configRoute(stored)
		}
		for _, user := range stored.Users {
			if !slices.Contains(live.Users, user) {
				e.ended = append(e.ended, reference{routeName(c), "user", d.short(user)})
			}
		}
		if live.Voicemail != stored.Voicemail {
			e.ended = append(e.ended, reference{routeName(c), "voicemail", d.short(stored.Voicemail)})
		}
		if live.Target() == "" {
			continue
		}
		if e.Routes = append(e.Routes, c); len(live.Users) < len(stored.Users) {
			shortened[routeName(c)] = false
		}
		if live.Voicemail != "" && !service.IsAnyMailbox(live.Voicemail) && !d.plan.State.UserServices(live.Voicemail).Mailbox() {
			e.problems = append(e.problems, problem{routeName(c), "voicemail", c.Voicemail + " has no mailbox"})
		}
	}
	e.Routes = slices.DeleteFunc(e.Routes, func(c api.ConfigRoute) bool {
		again, short := shortened[routeName(c)]
		if short {
			shortened[routeName(c)] = true
		}
		return again
	})
}

// tryRoutes stores the incoming or the outgoing routes that are new or differ.
func (t *trial) tryRoutes(incoming bool) {
	var changed []api.Route
	slots := map[string]bool{} // of the new routes
	for i := range t.request.Config.Routes {
		c := &t.request.Config.Routes[i]
		if incoming != (c.Incoming || impliesIncoming(c)) {
			continue
		}
		name := routeName(*c)
		if object := reflect.ValueOf(c).Elem(); satisfies(t.pruned.objects[name], object, nil) && t.revived[name] == nil {
			t.name(name, c)
			continue
		}
		r, err := t.checkRoute(c, i >= t.ownRoutes)
		if failed := t.fail(name, "", err, reflect.ValueOf(c).Elem()); failed {
			continue
		}
		line := c.ConfigLine
		*c = t.configRoute(r)
		c.ConfigLine, name = line, routeName(*c)
		if differs := t.name(name, c); !differs {
			continue
		}
		if _, exists := t.pruned.objects[name]; incoming && (!exists || t.revived[name] != nil) {
			slots[slotOf(r)] = true
		}
		changed, t.tried[name] = append(changed, r), true
	}
	if !incoming {
		t.changeRoutes(nil, changed)
		return
	}
	numbered := make(map[string]bool, len(t.numbered))
	for _, user := range t.numbered {
		numbered[t.plan.DefaultIdentity(api.QualifiedIMPI(user, t.domain))] = true
	}
	t.changeRoutes(t.staleRoutes(func(r api.Route) bool {
		return r.Incoming && slots[slotOf(r)] || isPlain(t.configRoute(r)) && numbered[r.Users[0]]
	}), changed)
	t.warnOfSharing(slots)
}

// warnOfSharing names the routes that share the calls of a new one without a weight, as after a typing error.
func (t *trial) warnOfSharing(slots map[string]bool) {
	if len(slots) == 0 {
		return
	}
	first := map[string]string{}
	for _, r := range t.plan.StoredRoutes() {
		switch slot := slotOf(r); {
		case !r.Incoming || !slots[slot] || r.Weight > 1 || r.Target() == "":
		case first[slot] == "":
			first[slot] = routeName(t.configRoute(r))
		default:
			t.warn(first[slot] + " and " + routeName(t.configRoute(r)) + " each get a share of these calls; remove one, or give another priority")
		}
	}
}

// changeRoutes is one step, whose removals come first: once a new route is stored, a repeat could not tell which it replaces.
func (t *trial) changeRoutes(stale, changed []api.Route) {
	if len(stale)+len(changed) == 0 {
		return
	}
	t.addAll("the routes", func(ctx context.Context) error {
		return storeRoutes(context.WithoutCancel(ctx), t.sys.Plan, stale, changed)
	})
	t.fail("the routes", "", t.plan.Try(func() error {
		return storeRoutes(t.ctx, func() *trunking.Admin { return t.plan }, stale, changed)
	}))
}

func storeRoutes(ctx context.Context, plan func() *trunking.Admin, stale, changed []api.Route) (err error) {
	if len(stale) > 0 {
		_, err = plan().DropRoutes(ctx, stale)
	}
	if len(changed) > 0 && err == nil {
		put := plan()
		defer func(rule vet.Rule) { put.Rule = rule }(put.Rule)
		put.Rule.Restoring = true // they were checked while the stale ones were stored
		_, err = put.PutRoutes(ctx, api.RouteChange{Routes: changed})
	}
	return err
}

// slotOf is the same for incoming routes that would share the calls of a number. A new route of the
// file takes the place of those that the file lacks.
func slotOf(r api.Route) string {
	return fmt.Sprint(r.Match, " ", r.FromTrunk, " ", *r.Priority)
}

func (t *trial) checkRoute(c *api.ConfigRoute, public bool) (api.Route, error) {
	check := t.plan.CheckRoute
	if public {
		check = t.plan.CheckPublicRoute
	}
	r, err := check(api.Route{
		Match: c.Match, Incoming: c.Incoming, FromTrunk: c.FromTrunk, Trunk: c.Trunk, Users: c.User, Voicemail: c.Voicemail, Subscribers: c.Subscribers, Block: c.Block,
		Priority: c.Priority, Weight: c.Weight, RingSeconds: int(c.Ring), Strip: c.Strip, Prepend: c.Prepend, Class: c.Class,
	})
	var trunks []string
	for _, trunk := range t.request.Config.Trunks {
		trunks = append(trunks, trunk.Name)
	}
	for _, trunk := range []string{c.Trunk, c.FromTrunk} {
		if _, exists := t.plan.State.Trunk(trunk); err != nil && trunk != "" && !exists {
			return r, &unknownWord{err, trunk, trunks}
		}
	}
	return r, err
}

// staleRoutes returns some of the stored routes that the file lacks, and those that it stores again without a user who has ended.
func (t *trial) staleRoutes(stale func(api.Route) bool) (routes []api.Route) {
	for stored, live := range t.plan.StoredRoutes() {
		if t.named[routeName(t.configRoute(stored))].IsValid() {
			continue
		}
		if name := routeName(t.configRoute(live)); t.tried[name] || !t.named[name].IsValid() && stale(stored) {
			routes = append(routes, stored)
		}
	}
	return routes
}

// pruneTrunks follows the routes, so it finds only those of the file.
func (t *trial) pruneTrunks() {
	for name, c := range unnamed(t, "trunk", t.before.Trunks) {
		for _, r := range t.request.Config.Routes {
			if r.Trunk == c.Name || r.FromTrunk == c.Name {
				t.fail(routeName(r), "trunk", api.Errorf(api.NotFound, "the file has no trunk %s", c.Name).Advise("add it, or remove the route"))
			}
		}
		if old, _ := t.plan.State.Trunk(c.Name); old.Password != "" {
			t.loseSecret(name, "password")
		}
		t.dial(name, "", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
			return plan.RemoveTrunk(ctx, api.TrunkRemoval{Name: c.Name, Force: true})
		})
	}
}
