package trunking

import (
	"context"
	"iter"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
)

// Draft returns an Admin whose changes reach only its own State. They have no warnings of emergency calls.
func (a *Admin) Draft() *Admin {
	d := *a
	d.wanted, d.EndCalls = func() bool { return false }, nil
	if a.Ring != nil {
		d.Ring = new(*a.Ring)
	}
	return &d
}

// Try makes a change of a Draft, or none if it fails.
func (a *Admin) Try(change func() error) error {
	before := a.State
	err := change()
	if a.staged, a.named = nil, nil; err != nil {
		a.State = before
	}
	return err
}

// Stage applies a command to a Draft.
func (a *Admin) Stage(cmd state.Command) error {
	next, results := a.State.Apply(a.State.Index()+1, []state.Command{cmd})
	if err := results[0].Check(); err != nil {
		return a.Refusal(err)
	}
	a.State = next
	return nil
}

// EmergencyChanges returns what is worse for emergency calls than with an earlier dial plan, and
// their other problems.
func (a *Admin) EmergencyChanges(ctx context.Context, earlier *Admin) (worse, others []string) {
	now := a.sites(ctx).Access(a.State)
	worse = now.Since(earlier.sites(ctx).Access(earlier.State))
	for _, p := range now.Problems {
		if p.Kind == dialplan.NoCallerID { // the call is made
			worse = slices.DeleteFunc(worse, func(text string) bool { return text == p.String() })
		}
		if !slices.Contains(worse, p.String()) {
			others = append(others, a.withPNNames(p.String()))
		}
	}
	for i, text := range worse {
		worse[i] = a.withPNNames(text)
	}
	return worse, others
}

// Number returns the number under which a group, a room or opening hours are stored.
func (a *Admin) Number(text string) string { return a.extension(text).Number }

// Exists reports whether a name is that of a user, a group, a room, an attendant or a PSI.
func (a *Admin) Exists(name string) bool {
	identity, err := a.Identity(name)
	return err == nil && dialplan.Exists(a.State, identity)
}

// TargetProblem says why a call that an attendant transfers to a target would fail, or is "".
func (a *Admin) TargetProblem(attendant, target string) string {
	return a.problem(attendant, a.call().Resolve(attendant, state.Target(a.number(target))))
}

// MailboxProblem says why a user's mailbox would take no message, or is "".
func (a *Admin) MailboxProblem(user string) string {
	return a.problem("", a.call().Resolve("", state.Target(state.MailboxPrefix+a.userPart(user))))
}

// CheckRoute returns a route as it would be stored.
func (a *Admin) CheckRoute(in api.Route) (api.Route, error) {
	r, err := a.newRoute(in)
	if err != nil {
		return in, apiError(err)
	}
	return apiRoute(&r), nil
}

// CheckPublicRoute is CheckRoute for a user's public number, or a prefix of such.
func (a *Admin) CheckPublicRoute(in api.Route) (api.Route, error) {
	r, err := a.parseRoute(in)
	if err == nil && !isPublic(r.Match) {
		err = a.checkMatch(dialplan.CheckPublic(a.State, r.Match), &r)
	}
	if err != nil {
		return in, apiError(err)
	}
	return a.CheckRoute(in)
}

// StoredRoutes returns each route as it is stored, and without the users that have ended.
// The second has no target if all have.
func (a *Admin) StoredRoutes() iter.Seq2[api.Route, api.Route] {
	return func(yield func(api.Route, api.Route) bool) {
		for r := range a.State.Routes() {
			ended := func(identity string) bool {
				return !service.IsAnyMailbox(identity) && (!dialplan.Exists(a.State, identity) || a.State.Lapsed(r, identity))
			}
			live := apiRoute(r)
			if live.Users = slices.DeleteFunc(slices.Clone(live.Users), ended); live.Voicemail != "" && ended(live.Voicemail) {
				live.Voicemail = ""
			}
			if !yield(apiRoute(r), live) {
				return
			}
		}
	}
}

// DefaultPriority returns that of a route which is added without one.
func DefaultPriority(r api.Route) int {
	switch {
	case r.Block:
		return blockPriority
	case r.Voicemail != "":
		return mailboxPriority
	}
	return defaultPriority
}

// DropRoutes removes exactly the routes that StoredRoutes has returned.
func (a *Admin) DropRoutes(ctx context.Context, stored []api.Route) (api.DialPlanResult, error) {
	ids := map[string]bool{}
	for _, r := range stored {
		route := state.Route{
			Incoming: r.Incoming, Match: r.Match, From: r.FromTrunk, Trunk: r.Trunk, Users: r.Users, Mailbox: r.Voicemail, Subscribers: r.Subscribers, Block: r.Block,
		}
		ids[route.ID()] = true
	}
	found := a.findRoutes(func(r *state.Route) bool { return ids[r.ID()] })
	if err := a.stageRemoval(found); err != nil {
		return api.DialPlanResult{}, err
	}
	return a.commit(ctx, "route remove", stored[0].Match, "removed "+countRoutes(len(found)))
}

// TrunkSettings returns those of a stored trunk, with the name of its PN.
func (a *Admin) TrunkSettings(t *state.Trunk) api.TrunkSettings {
	s := settings(t)
	if a.Ring != nil {
		site := a.Ring.Sites.Trunks[t.Name]
		s.PN, s.Share, s.ShareEmergency = a.Ring.Names.Of(site.PN), site.Share, site.ShareEmergency
	}
	return s
}
