package configure

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/reach"
)

// agent returns an agent's URI as a file has it: one of the cluster's own by its number.
func (d *draft) agent(uri string) string {
	if short := d.short(uri); short != uri && d.plan.Exists(uri) {
		return short
	}
	if rest, ok := strings.CutPrefix(uri, "sip:"); ok && strings.Contains(rest, "@") {
		return rest
	}
	return uri
}

func (d *draft) exportAgentGroups(e *export) {
	standard, call := api.NewAgentGroup(""), reach.Call{State: d.plan.State, Domain: d.domain}
	for _, stored := range d.plan.State.AgentGroups() {
		g := call.WithoutLapsedAgents(stored)
		e.AgentGroups = append(e.AgentGroups, api.ConfigAgentGroup{
			Name: g.Name, Agent: mapped(g.Agents, d.agent), Strategy: unless(standard.Strategy, g.Strategy), Presence: g.Presence, Direct: g.Direct, Confirm: g.Confirm,
			CallsPerAgent: unless(standard.CallsPerAgent, g.CallsPerAgent), Ring: api.Seconds(unless(standard.RingSeconds, g.RingSeconds)),
			WrapUp: optional(api.Seconds(standard.WrapUpSeconds), api.Seconds(g.WrapUpSeconds)), MaxQueue: optional(standard.MaxQueue, g.MaxQueue),
			MaxWait: api.Seconds(unless(standard.WaitSeconds, g.WaitSeconds)), Voicemail: d.agent(g.Voicemail), Email: append([]string(nil), g.Email...),
			Hours: g.Hours, Timezone: g.Timezone, ClosedDays: g.ClosedDays, AllKeys: g.AllKeys,
		})
	}
}

func (t *trial) tryAgentGroups() {
	for i := range t.request.Config.AgentGroups {
		c := &t.request.Config.AgentGroups[i]
		name := "agent group " + c.Name
		if differs := t.name(name, c); differs {
			t.fail(name, "", t.putAgentGroup(name, c))
		}
	}
}

func (t *trial) putAgentGroup(name string, c *api.ConfigAgentGroup) error {
	if t.sys.Cluster == nil {
		return admin.RingLacks("web calls", "leave the section out")
	}
	uri := func(agent string) string {
		if !strings.ContainsAny(agent, "@:") && t.plan.Exists(agent) {
			return t.long(agent)
		}
		return agent
	}
	standard := api.NewAgentGroup("")
	g, put, err := t.sys.Cluster.CheckAgentGroup(api.AgentGroup{
		Name: c.Name, Agents: mapped(c.Agent, uri), Strategy: cmp.Or(c.Strategy, standard.Strategy), Presence: c.Presence, Direct: c.Direct, Confirm: c.Confirm,
		CallsPerAgent: cmp.Or(c.CallsPerAgent, standard.CallsPerAgent), RingSeconds: cmp.Or(int(c.Ring), standard.RingSeconds),
		WrapUpSeconds: int(*cmp.Or(c.WrapUp, new(api.Seconds(standard.WrapUpSeconds)))), MaxQueue: *cmp.Or(c.MaxQueue, &standard.MaxQueue),
		WaitSeconds: cmp.Or(int(c.MaxWait), standard.WaitSeconds), Voicemail: uri(c.Voicemail), Email: c.Email, Hours: c.Hours, Timezone: c.Timezone, ClosedDays: c.ClosedDays,
		AllKeys: c.AllKeys,
	}, t.plan.Rule)
	if err != nil {
		return err
	}
	t.add(name, func(ctx context.Context) error { return t.sys.Cluster.StoreAgentGroup(ctx, g, true, t.plan.Rule) })
	return t.plan.Stage(put)
}

// ownerName has a user by the IMPI, which outlasts the identities.
func (d *draft) ownerName(o api.IFCOwner) string {
	if impi, _ := d.plan.State.PrivateIdentity(o.Name); o.Kind == api.IFCOfUser {
		return o.Kind + " " + d.userName(impi)
	}
	return strings.TrimSpace(o.Kind + " " + d.short(o.Name))
}

// ownerOf is the reverse of ownerName. It also takes a user's identity.
func (d *draft) ownerOf(text string) api.IFCOwner {
	kind, name, _ := strings.Cut(strings.TrimSpace(text), " ")
	name = strings.TrimSpace(name)
	if sub, stored := d.plan.State.Subscription(api.QualifiedIMPI(name, d.domain)); stored && kind == api.IFCOfUser {
		name = d.plan.DefaultIdentity(sub.IMPI)
	}
	return api.IFCOwner{Kind: kind, Name: name}
}

func (d *draft) exportProfiles(e *export) {
	for owner, p := range d.profiles().Profiles() {
		p.Owner = d.ownerName(owner)
		e.IFC = append(e.IFC, p)
		for _, n := range p.UseSet {
			if d.plan.State.SharedProfile(strconv.Itoa(n)) == nil {
				e.problems = append(e.problems, problem{"ifc " + p.Owner, "use-set", fmt.Sprintf("set %d does not exist", n)})
			}
		}
	}
}

func (t *trial) tryProfiles() {
	for i := range t.request.Config.IFC {
		p := &t.request.Config.IFC[i]
		owner, err := t.ownerOf(p.Owner), admin.RingLacks("filter criteria", "leave the section out")
		if t.sys.Cluster != nil {
			owner, err = t.profiles().Owner(owner)
		}
		if failed := t.fail("ifc "+p.Owner, "", err, reflect.ValueOf(p).Elem()); failed {
			continue
		}
		name := "ifc " + t.ownerName(owner)
		if differs := t.name(name, p); differs {
			t.putProfile(name, owner, *p)
		}
	}
}

func (t *trial) putProfile(name string, owner api.IFCOwner, p api.ConfigProfile) {
	change, err := t.profiles().PutProfile(t.ctx, owner, p)
	t.warn(change.Warnings...)
	t.fail(name, "", err)
	t.add(name, func(ctx context.Context) error {
		_, err := t.sys.Cluster.Profiles().PutProfile(ctx, owner, p)
		return err
	})
}

func (t *trial) pruneCluster() {
	for name, g := range unnamed(t, "agent group", t.before.AgentGroups) {
		t.fail(name, "", t.plan.Stage(state.RemoveAgentGroup(g.Name)))
		t.add(name, func(ctx context.Context) error { return t.sys.Cluster.RemoveAgentGroup(ctx, g.Name) })
	}
	for name, p := range unnamed(t, "ifc", t.pruned.IFC) {
		t.putProfile(name, t.ownerOf(p.Owner), api.ConfigProfile{})
	}
}
