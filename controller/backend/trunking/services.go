package trunking

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/dialplan"
)

// UserServices returns one user, or all that have a service.
func (a *Admin) UserServices(_ context.Context, user string) (all []api.UserServices, err error) {
	if user == "" {
		for u := range a.State.AllMMTel() {
			all = append(all, a.services(u))
		}
		return all, nil
	}
	u, err := a.mmtel(user)
	if err != nil {
		return nil, err
	}
	services := a.services(u)
	services.Line = a.line(u.IMPI)
	return []api.UserServices{services}, nil
}

func (a *Admin) mmtel(user string) (state.MMTel, error) {
	sub, err := a.subscriber(user)
	if u, ok := a.State.MMTel(user); ok { // that of an outside HSS's user outlasts the registration
		return u, nil
	}
	u, _ := a.State.MMTel(sub.IMPI)
	return u, err
}

// servedIdentity returns a subscriber's first identity that is not barred.
func (a *Admin) servedIdentity(impi string) string {
	sub, _ := a.State.Subscription(impi)
	for _, id := range sub.Identities {
		if !id.Barred {
			return id.URI
		}
	}
	return "sip:" + impi
}

func (a *Admin) services(u state.MMTel) api.UserServices {
	owner := a.servedIdentity(u.IMPI)
	return api.UserServices{
		IMPI: u.IMPI, Name: a.State.NameOf(owner), Forward: a.apiTarget(owner, u.ForwardAlways), ForwardBusy: a.apiTarget(owner, u.ForwardBusy),
		ForwardNoAnswer: a.apiTarget(owner, u.ForwardNoAnswer), ForwardUnreachable: a.apiTarget(owner, u.ForwardUnreachable),
		AlsoRing: a.apiTarget(owner, u.AlsoRing), RingSeconds: u.RingSeconds,
		DoNotDisturb: u.DoNotDisturb, Withhold: u.Withhold, Blocked: u.Blocked, BlockAnonymous: u.BlockAnonymous,
		NoCallWaiting: u.NoCallWaiting, PickupGroup: u.PickupGroup,
	}
}

func (a *Admin) line(impi string) *api.UserLine {
	owner := a.servedIdentity(impi)
	_, mailbox := hss.ServicesOf(a.State, owner)
	own, _ := a.State.Extension(dialplan.UserOf(owner))
	line := &api.UserLine{Number: own.Number, Caller: a.caller(impi), MailboxSeconds: mailbox.RingSeconds, Hours: a.openingHours(own)}
	sub, _ := a.State.Subscription(impi)
	for _, id := range sub.Identities {
		for _, r := range a.State.NumbersOf(id.URI) {
			line.PublicNumbers = append(line.PublicNumbers, r.Match)
		}
	}
	line.References = a.referencesTo(owner)
	line.TargetOf = senders(line.References)
	slices.Sort(line.PublicNumbers)
	line.PublicNumbers = slices.Compact(line.PublicNumbers)
	for _, r := range line.References {
		if r.Kind == api.ReferenceGroup && r.Role == memberRole {
			line.Groups = append(line.Groups, r.Name)
		}
	}
	return line
}

// SetUserServices changes a user's services. It checks only the targets that are given.
func (a *Admin) SetUserServices(ctx context.Context, c api.ServicesChange) (result api.DialPlanResult, err error) {
	u, err := a.mmtel(c.User)
	if err != nil {
		return result, err
	}
	assign(&u.RingSeconds, c.RingSeconds)
	assign(&u.DoNotDisturb, c.DoNotDisturb)
	assign(&u.Withhold, c.Withhold)
	assign(&u.BlockAnonymous, c.BlockAnonymous)
	assign(&u.NoCallWaiting, c.NoCallWaiting)
	assign(&u.PickupGroup, c.PickupGroup)
	if u.PickupGroup = strings.ToLower(strings.TrimSpace(u.PickupGroup)); u.PickupGroup == api.TargetOff {
		u.PickupGroup = ""
	}
	owner := a.servedIdentity(u.IMPI)
	var edited []*state.Target
	set := func(field *state.Target, text *string) error {
		if text != nil {
			edited = append(edited, field)
		}
		return a.setTarget(field, owner, text)
	}
	if err := cmp.Or(
		set(&u.ForwardAlways, c.Forward), set(&u.ForwardBusy, c.ForwardBusy), set(&u.ForwardNoAnswer, c.ForwardNoAnswer),
		set(&u.ForwardUnreachable, c.ForwardUnreachable), set(&u.AlsoRing, c.AlsoRing), a.setBlocked(&u, c.Unblock, c.Block),
	); err != nil {
		return result, err
	}
	dropped := a.call().NameAgain(&u, edited...)
	base, _ := a.State.MMTel(u.IMPI)
	u.Internal = a.call().Internal(u.Internal, u.Targets()...)
	if err := a.stage(*u.PutOver(base).DialPlan); err != nil {
		return result, err
	}
	result, err = a.commit(ctx, "user services", u.IMPI, u.IMPI+": "+a.services(u).String())
	for _, target := range slices.Compact(dropped) {
		result.Warnings = append(result.Warnings, fmt.Sprintf("another forwarding of %s meant an earlier holder of %s, and is removed", api.ShortName(u.IMPI), target))
	}
	return result, err
}

func (a *Admin) setBlocked(u *state.MMTel, unblock, block []string) error {
	if max(len(unblock), len(block)) > state.MaxBlocked {
		return api.Errorf(api.TooLarge, "a user can block at most %d callers", state.MaxBlocked).Advise("block a prefix, such as +49900*")
	}
	stored := u.Blocked
	u.Blocked = slices.Clone(u.Blocked)
	for _, text := range unblock {
		caller, _ := a.blockedCaller(text, stored) // one that has been removed since is found by its text
		switch i := slices.IndexFunc(u.Blocked, func(b string) bool { return b == caller || b == text }); {
		case i >= 0:
			u.Blocked = slices.Delete(u.Blocked, i, i+1)
		case text == "all":
			u.Blocked = nil
		default:
			return api.Errorf(api.NotFound, "%s does not block %.60q", u.IMPI, text).Advise("see 'bellwether user services'")
		}
	}
	for _, text := range block {
		caller, err := a.blockedCaller(text, stored)
		if err != nil {
			return err
		}
		if !slices.Contains(u.Blocked, caller) {
			u.Blocked = append(u.Blocked, caller)
		}
	}
	return nil
}

// blockedCaller returns a caller, or a prefix, in the form in which calls show it.
func (a *Admin) blockedCaller(text string, stored []string) (caller string, err error) {
	if caller = strings.TrimSpace(text); !strings.HasSuffix(caller, "*") {
		caller, err = a.readNumber(text, stored...)
		if err != nil {
			return "", err
		}
		if dialplan.Identity(a.State, a.Home.Domain, caller) != "" {
			return caller, nil
		}
	}
	if !strings.ContainsAny(caller, "+0123456789") {
		return "", api.Errorf(api.Invalid, "%.60q is not a user, a number or a prefix", text).Advise("write one such as +4930123456 or +49900*, or see --block-anonymous")
	}
	if caller, err = dialplan.ParseMatch(a.State, caller, true); err != nil {
		return "", apiError(err)
	}
	if err := a.Rule.Check(dialplan.CheckCaller(a.State, a.Home.Domain, caller), stored...); err != nil {
		return "", apiError(err)
	}
	return caller, nil
}
