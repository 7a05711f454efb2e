package trunking

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Extensions returns the ring groups, the rooms and the numbers with opening hours.
func (a *Admin) Extensions(context.Context) (all []api.Extension, _ error) {
	for e := range a.State.Extensions() {
		all = append(all, a.apiExtension(e))
	}
	return all, nil
}

func (a *Admin) apiExtension(e state.Extension) api.Extension {
	out := api.Extension{Number: e.Number, Name: e.Name, Problem: a.extensionProblem(e), Hours: a.openingHours(e)}
	if g := e.Group; g != nil {
		owner := a.identityOf(e.Number)
		out.Group = &api.RingGroup{Strategy: g.Strategy, RingSeconds: g.RingSeconds, Overflow: a.apiTarget(owner, g.Overflow)}
		for _, member := range g.Members {
			t := a.apiTarget(owner, member)
			t.Problem = cmp.Or(t.Problem, a.nestingProblem(member, e.Number), a.absence(member))
			out.Group.Members = append(out.Group.Members, t)
		}
	}
	if e.Room != nil {
		out.Room = &api.Room{HasPIN: e.Room.PIN != ""}
	}
	return out
}

func (a *Admin) extensionProblem(e state.Extension) string {
	if !e.Answers() {
		return a.hoursProblem(e.Number)
	}
	if holder := a.holder(e.Number); holder != "" {
		return "is also " + holder + ", which gets the calls"
	}
	if _, mixed := a.State.RoomGroup(e.Number); e.Room != nil && a.Ring == nil && !mixed {
		return "takes no calls until the cluster has a voicemail worker, which mixes rooms; create a mailbox, or see 'bellwether worker add'"
	}
	return ""
}

// holder names what keeps a group or a room from having a number, or is "".
func (a *Admin) holder(number string) string {
	switch identity := a.identityOf(number); {
	case a.State.UserServices(identity).Attendant:
		return "an attendant"
	case dialplan.HasUser(a.State, identity):
		return "a subscriber"
	case a.isEmergency(number):
		return "an emergency number"
	case strings.HasPrefix(number, "*"):
		return "kept for feature codes"
	case strings.EqualFold(number, api.TargetOff) || strings.EqualFold(number, api.TargetMailbox):
		return "a reserved word"
	}
	return ""
}

// extension finds a number as it is stored, which a change of country leaves, or else as it is read now.
func (a *Admin) extension(text string) state.Extension {
	number := a.number(text)
	if e, ok := a.State.Extension(text); ok {
		return e
	}
	e, _ := a.State.Extension(number)
	return e
}

// readExtension is extension for one that is to be stored.
func (a *Admin) readExtension(text string) (state.Extension, error) {
	if e, ok := a.State.Extension(text); ok {
		return e, nil
	}
	_, err := a.readNumber(text)
	return a.extension(text), err
}

// claim returns the extension of a number that is a group or a room, or may become one.
func (a *Admin) claim(number string, name *string) (state.Extension, error) {
	e, err := a.readExtension(number)
	if err != nil {
		return e, err
	}
	assign(&e.Name, name)
	e.Name = strings.TrimSpace(e.Name)
	if err := e.Validate(); err != nil {
		return e, a.Refusal(err)
	}
	switch holder := a.holder(e.Number); {
	case e.Answers():
	case holder != "":
		return e, api.Errorf(api.Conflict, "%s is %s", e.Number, holder).Advise("choose another number")
	case isPublic(e.Number):
		return e, api.Errorf(api.Invalid, "%s is a public number", e.Number).Advise("choose an extension such as 60, and lead the number there with 'bellwether route add NUMBER --user 60'")
	}
	return e, nil
}

// putExtension stores an extension, and warns if calls do not reach it.
func (a *Admin) putExtension(ctx context.Context, what string, e state.Extension, text func(api.Extension) string) (api.DialPlanResult, error) {
	base, _ := a.State.Extension(e.Number)
	e.Internal = a.call().Internal(base.Internal.Unmark(a.named...), e.Targets()...)
	if err := a.stage(*e.PutOver(base).DialPlan); err != nil {
		return api.DialPlanResult{}, err
	}
	stored := a.apiExtension(e)
	result, err := a.commit(ctx, what, e.Number, text(stored))
	if stored.Problem != "" && !e.Empty() {
		result.Warnings = slices.Insert(result.Warnings, 0, e.Number+" "+stored.Problem)
	}
	return result, err
}

func title(e api.Extension) string { return strings.TrimSuffix(e.Number+" ("+e.Name+")", " ()") }

// SetRingGroup adds or changes a ring group.
func (a *Admin) SetRingGroup(ctx context.Context, c api.RingGroupChange) (result api.DialPlanResult, err error) {
	e, err := a.claim(c.Number, c.Name)
	if err != nil {
		return result, err
	}
	g := state.RingGroup{Strategy: state.RingAll, RingSeconds: state.DefaultRingSeconds}
	assign(&g, e.Group)
	assign(&g.Strategy, c.Strategy)
	assign(&g.RingSeconds, c.RingSeconds)
	if c.Members != nil || e.Group == nil {
		g.Members, err = a.members(e.Number, g.Members, c.Members)
	}
	if err := cmp.Or(err, a.setTarget(&g.Overflow, a.identityOf(e.Number), c.Overflow)); err != nil {
		return result, err
	}
	e.Group = &g
	result, err = a.putExtension(ctx, "group set", e, func(e api.Extension) string { return fmt.Sprintf("group %s rings %s", title(e), e.Group) })
	result.Warnings = append(a.nestingWarnings(e.Number), result.Warnings...)
	return result, err
}

// members reads those of a group, and checks the ones that it did not have before.
func (a *Admin) members(group string, before []state.Target, texts []string) (all []state.Target, _ error) {
	if len(texts) == 0 || len(texts) > state.MaxGroupMembers {
		return nil, api.Errorf(api.Invalid, "a group has 1 to %d members, not %d", state.MaxGroupMembers, len(texts)).Advise("give such as --members 21,22")
	}
	stored := make([]string, len(before))
	for i, member := range before {
		stored[i] = string(member)
	}
	for _, text := range texts {
		member, gone := a.goneTarget(a.identityOf(group), text)
		if !gone {
			number, err := a.readNumber(text, stored...)
			if err != nil {
				return nil, err
			}
			member = state.Target(number)
			a.name(member)
		}
		if all = append(all, member); gone || member == "" || slices.Contains(before, member) { // the state refuses an empty one
			continue
		}
		if a.leadsTo(member, group, map[string]bool{}) {
			return nil, api.Errorf(api.Invalid, "group %s would contain itself", group).Advise("leave out the member " + string(member))
		}
		if err := a.checkTarget(a.identityOf(group), member); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// leadsTo reports whether a member is a group, or has it among its members at any depth.
func (a *Admin) leadsTo(member state.Target, group string, seen map[string]bool) bool {
	e, _ := a.State.Extension(dialplan.UserOf(a.call().Resolve("", member).URI))
	if e.Number == group || e.Group == nil || seen[e.Number] {
		return e.Number == group
	}
	seen[e.Number] = true
	return slices.ContainsFunc(e.Group.Members, func(m state.Target) bool { return a.leadsTo(m, group, seen) })
}

// SetRoom adds or changes a conference room.
func (a *Admin) SetRoom(ctx context.Context, c api.RoomChange) (api.DialPlanResult, error) {
	e, err := a.claim(c.Number, c.Name)
	if err != nil {
		return api.DialPlanResult{}, err
	}
	var room state.Room
	assign(&room, e.Room)
	assign(&room.PIN, c.PIN)
	e.Room = &room
	return a.putExtension(ctx, "room set", e, func(e api.Extension) string { return fmt.Sprintf("room %s %s", title(e), e.Room) })
}

// RemoveExtension removes opening hours, or a group or a room with its hours.
func (a *Admin) RemoveExtension(ctx context.Context, r api.ExtensionRemoval) (result api.DialPlanResult, err error) {
	e := a.extension(r.Number)
	switch {
	case r.Part == api.ExtensionHours:
		return a.removeHours(ctx, e)
	case r.Part != api.ExtensionGroup && r.Part != api.ExtensionRoom:
		return result, api.Errorf(api.Invalid, "%.40q is not a part of an extension", r.Part).Advise("give group, room or hours")
	case !a.apiExtension(e).Has(r.Part):
		return result, api.Errorf(api.NotFound, "there is no %s %.60q", r.Part, r.Number).Advise("see 'bellwether " + r.Part + " list'")
	}
	left, taken := state.Extension{Number: e.Number}, dialplan.HasUser(a.State, a.identityOf(e.Number))
	if taken { // the hours are those of whoever has the number now
		left.Hours = e.Hours
	}
	names := senders(a.referencesTo(a.identityOf(e.Number)))
	text := "removed " + r.Part + " " + e.Number
	if a.endsGroupMailboxes() && e.Group != nil && !taken && a.State.UserServices(a.identityOf(e.Number)).Mailbox() {
		text += "; its mailbox is set aside"
	}
	result, err = a.putExtension(ctx, r.Part+" remove", left, func(api.Extension) string { return text })
	if len(names) > 0 && !taken {
		result.Warnings = slices.Insert(result.Warnings, 0, e.Number+" is still a target of "+strings.Join(names, ", "))
	}
	return result, err
}

// NotRegistered is the problem of a member whose handset is off.
const NotRegistered = "is not registered"

// absence says that a member is a user of an outside HSS whose handset is off, or is "".
func (a *Admin) absence(member state.Target) string {
	if impi, ok := a.State.PrivateIdentity(dialplan.Identity(a.State, a.Home.Domain, string(member))); ok && a.State.Released(impi) {
		return NotRegistered
	}
	return ""
}
