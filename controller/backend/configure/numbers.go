package configure

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/provisioning"
	"bellwether/controller/state"
	"bellwether/cscf/service/reach"
)

func (d *draft) exportExtensions(e *export) {
	all, _ := d.plan.Extensions(context.Background()) // it only reads the state
	for _, x := range all {
		if g := x.Group; g != nil {
			name := "group " + x.Number
			c := api.ConfigGroup{Number: x.Number, Name: x.Name, Strategy: unless(api.RingAll, g.Strategy), Ring: api.Seconds(unless(state.DefaultRingSeconds, g.RingSeconds))}
			for _, m := range g.Members {
				if member := e.target(name, "members", m); member != "" {
					c.Members = append(c.Members, member)
				}
			}
			c.Overflow = e.target(name, "overflow", g.Overflow)
			e.Groups = append(e.Groups, c)
		}
		if x.Room != nil {
			stored, _ := d.plan.State.Extension(x.Number)
			e.Rooms = append(e.Rooms, api.ConfigRoom{Number: x.Number, Name: x.Name, PIN: hiddenIf(x.Room.HasPIN)})
			e.secret(api.IsLockedPIN(stored.Room.PIN), "room", x.Number, "pin")
		}
		if h := x.Hours; h != nil && x.Problem != reach.Gone {
			c := api.ConfigHours{
				Number: x.Number, Hours: h.Hours, Timezone: h.Timezone, ClosedDays: h.ClosedDays, Closed: e.target("hours "+x.Number, "closed", h.Closed),
				NightBy: h.NightBy, Night: switchIf(h.Night, api.On),
			}
			if slices.Equal(h.NightBy, []string{api.NightByCallees}) {
				c.NightBy = nil
			}
			e.Hours = append(e.Hours, c)
		}
	}
}

// pruneNumbers names the users, groups, rooms and attendants of the file, and removes the others.
func (t *trial) pruneNumbers() {
	c := &t.request.Config
	for i := range c.Users {
		t.name(t.nameOf(&c.Users[i]), &c.Users[i])
	}
	for i := range c.Groups {
		c.Groups[i].Number = t.plan.Number(c.Groups[i].Number)
		t.name("group "+c.Groups[i].Number, &c.Groups[i])
	}
	for i := range c.Rooms {
		c.Rooms[i].Number = t.plan.Number(c.Rooms[i].Number)
		t.name("room "+c.Rooms[i].Number, &c.Rooms[i])
	}
	for i := range c.Attendants {
		identity, _ := provisioning.Canonical(t.long(c.Attendants[i].Number)) // storing it says what is wrong
		c.Attendants[i].Number = cmp.Or(t.short(identity), c.Attendants[i].Number)
		t.name("attendant "+c.Attendants[i].Number, &c.Attendants[i])
	}
	steps := len(t.steps)
	t.pruneHours()
	for name, g := range unnamed(t, "group", t.before.Groups) {
		t.removeExtension(name, g.Number, api.ExtensionGroup)
		t.vacateGroup(g.Number)
	}
	for name, r := range unnamed(t, "room", t.before.Rooms) {
		t.removeExtension(name, r.Number, api.ExtensionRoom)
	}
	for name, at := range unnamed(t, "attendant", t.before.Attendants) {
		delete(t.attendants, t.long(at.Number))
		t.addMedia(name, api.MediaQuery{Op: api.RemoveAttendant, User: t.long(at.Number)})
	}
	t.pruneUsers()
	t.removeOutlivedHours()
	if len(t.steps) > steps {
		t.pruned = t.indexed()
	}
	t.vacant = slices.DeleteFunc(slices.Clone(t.pruned.ended), func(r reference) bool { return t.plan.Exists(r.number) })
}

// findRevived follows the users, and precedes the other owners of numbers.
func (t *trial) findRevived() {
	for _, r := range t.vacant {
		if t.plan.Exists(r.number) || t.names(r.number, "group", "room", "attendant") {
			t.revived[r.object] = append(t.revived[r.object], r.field)
		}
	}
}

// names reports whether the file gives a number to an object of one of some kinds.
func (t *trial) names(number string, kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return t.named[kind+" "+number].IsValid() })
}

// pruneHours also removes those that have outlived their number, which no export has.
func (t *trial) pruneHours() {
	named := map[string]bool{}
	for _, h := range t.request.Config.Hours {
		named[t.plan.Number(h.Number)] = true
	}
	for e := range t.plan.State.Extensions() {
		if e.Hours != nil && t.request.Prune && !named[e.Number] {
			t.removeExtension("hours "+e.Number, e.Number, api.ExtensionHours)
		}
	}
}

// removeOutlivedHours leaves none for the next owner of a number, who gets those of the file.
// The hours of a public number are its route's.
func (t *trial) removeOutlivedHours() {
	for e := range t.plan.State.Extensions() {
		if e.Hours != nil && !strings.HasPrefix(e.Number, "+") && !t.plan.Exists(e.Number) && t.names(e.Number, "user", "group", "room", "attendant") {
			t.removeExtension("hours "+e.Number, e.Number, api.ExtensionHours)
		}
	}
}

func (t *trial) removeExtension(name, number, part string) {
	t.dialAll(name, func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
		result, err := plan.RemoveExtension(ctx, api.ExtensionRemoval{Number: number, Part: part})
		result.Warnings = nil // of references that later steps remove
		return result, err
	})
}

func (t *trial) tryRooms() {
	for i := range t.request.Config.Rooms {
		r := &t.request.Config.Rooms[i]
		name := "room " + r.Number
		if !t.differs(name) {
			continue
		}
		stored, _ := t.plan.State.Extension(r.Number)
		was, change := cmp.Or(stored.Room, new(state.Room)).PIN, api.RoomChange{Number: r.Number, Name: &r.Name, PIN: valueOf(r.PIN)}
		switch {
		case r.PIN != nil && change.PIN == nil && was == "":
			change.PIN = new(api.LockedPIN())
		case !r.PIN.Given() || was == "" || was == r.PIN.Value:
		case api.IsLockedPIN(was):
			t.supply(name, "pin")
		default:
			t.replaceSecret(name, "pin")
		}
		t.dial(name, "", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
			result, err := plan.SetRoom(ctx, change)
			result.Warnings = nil // the draft has no voicemail worker, which the step adds
			return result, err
		})
	}
}

// tryNumbers stores attendants, groups and mailboxes, each after those that it needs.
func (t *trial) tryNumbers() {
	again := t.tryAttendants()
	ofGroups := t.tryMailboxes()
	groups := map[string]*api.ConfigGroup{}
	for i := range t.request.Config.Groups {
		groups[t.request.Config.Groups[i].Number] = &t.request.Config.Groups[i]
	}
	var visit func(number string)
	visit = func(number string) {
		g, waits := groups[number]
		if !waits {
			return
		}
		delete(groups, number)
		for _, member := range g.Members {
			visit(strings.TrimPrefix(member, state.MailboxPrefix))
		}
		t.tryGroup(g)
		if b := ofGroups[number]; b != nil {
			t.tryMailbox(b)
		}
	}
	for _, g := range t.request.Config.Groups {
		visit(g.Number)
	}
	for _, at := range again {
		t.storeAttendant(at)
	}
}

// tryGroup leaves out an overflow, which may name what comes later.
func (t *trial) tryGroup(g *api.ConfigGroup) {
	name := "group " + g.Number
	if !t.differs(name, "name", "members", "strategy", "ring") {
		return
	}
	t.vacateGroup(g.Number)
	change := api.RingGroupChange{
		Number: g.Number, Name: &g.Name, Members: append([]string{}, g.Members...),
		Strategy: new(cmp.Or(g.Strategy, api.RingAll)), RingSeconds: new(cmp.Or(int(g.Ring), state.DefaultRingSeconds)),
	}
	t.dial(name, "members", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
		return plan.SetRingGroup(ctx, change)
	})
}

// vacateGroup has the draft lose the mailbox of a number that is neither a user nor a group.
func (t *trial) vacateGroup(number string) {
	if _, exists := t.mailboxes[t.long(number)]; exists && !t.mayHaveMailbox(t.long(number)) {
		t.setAside(t.long(number))
	}
}

func (t *trial) tryOverflows() {
	for _, g := range t.request.Config.Groups {
		name := "group " + g.Number
		if stored, _ := t.plan.State.Extension(g.Number); !t.differs(name, "overflow") || g.Overflow == "" && stored.Group.Overflow == "" {
			continue
		}
		t.dial(name, "overflow", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
			return plan.SetRingGroup(ctx, api.RingGroupChange{Number: g.Number, Overflow: &g.Overflow})
		})
	}
}

func (t *trial) tryHours() {
	for i := range t.request.Config.Hours {
		h := &t.request.Config.Hours[i]
		h.Number = t.plan.Number(h.Number)
		name := "hours " + h.Number
		if differs := t.name(name, h); !differs {
			continue
		}
		change := api.HoursChange{Number: h.Number, Hours: &h.Hours, Timezone: &h.Timezone, ClosedDays: &h.ClosedDays, Closed: &h.Closed, NightBy: h.NightBy}
		if len(h.NightBy) == 0 {
			change.NightBy = []string{api.NightByCallees}
		}
		passed := t.dial(name, "", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
			return plan.SetHours(ctx, change)
		})
		if passed && h.Night != "" {
			t.dial(name, "night", func(ctx context.Context, plan *trunking.Admin) (api.DialPlanResult, error) {
				return plan.SetNight(ctx, api.NightSwitch{Number: h.Number, On: h.Night == api.On})
			})
		}
	}
}

// pruneOthers removes what pruneNumbers has left.
func (t *trial) pruneOthers() {
	if !t.request.Prune {
		return
	}
	t.changeRoutes(t.staleRoutes(func(api.Route) bool { return true }), nil)
	t.pruneTrunks()
	t.pruneMedia()
	t.pruneCluster()
}
