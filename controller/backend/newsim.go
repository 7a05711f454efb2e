package backend

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// ReplaceSIM makes one subscriber of the outside HSS the user that another was. It fetches the new
// one's profile, by which the HSS moves the number, if no registration has done so.
func (s *Backend) ReplaceSIM(ctx context.Context, r api.HSSReplacement) (result api.DialPlanResult, err error) {
	old, ok := resolveSubscriber(s.cfg.Controller.State(), s.home(), r.Old)
	if !ok {
		return result, noSubscriber(r.Old)
	}
	if !s.cfg.Controller.State().External(old.IMPI) {
		return result, api.Errorf(api.Invalid, "%s is a local subscriber", old.IMPI).Advise("give it the keys of the new SIM with 'bellwether subscriber add --replace'")
	}
	sub, err := s.fetchSubscriber(ctx, r.New)
	if err != nil {
		return result, err
	}
	old, _ = s.cfg.Controller.State().Subscription(old.IMPI)
	const move = "give the number to the new SIM at the HSS, restart Open5GS, and try again"
	switch {
	case sub.IMPI == old.IMPI:
		return result, api.Errorf(api.Invalid, "both names mean %s", sub.IMPI).Advise("name each SIM by its IMSI")
	case old.Usable() != "":
		return result, api.Errorf(api.Conflict, "%s still has %s", old.IMPI, old.Usable()).Advise(move)
	case sub.Usable() == "":
		return result, api.Errorf(api.Conflict, "%s has no number", sub.IMPI).Advise(move)
	}
	if err := s.awaitSetAside(ctx, sub); err != nil {
		return result, err
	}
	if err := s.Propose(context.WithoutCancel(ctx), state.Command{ReplaceExternal: &state.ReplaceExternal{Old: old.IMPI, New: sub.IMPI}}); err != nil {
		return result, err
	}
	s.Record(ctx, "hss replace", old.IMPI, "by "+sub.IMPI)
	result.Text = sub.IMPI + " replaces " + old.IMPI + ", and has its name, mailbox, services, groups and routes"
	if err := s.syncMailboxes(ctx); err != nil {
		result.Warnings = []string{"the mailbox follows when the voicemail worker is back"}
	}
	return result, nil
}

// syncMailboxes has the voicemail worker follow the subscribers at once, as it does before a list.
func (s *Backend) syncMailboxes(ctx context.Context) error {
	_, err := s.Media(ctx, api.MediaQuery{Op: api.ListMailboxes, List: api.MediaListQuery{Limit: 1}})
	return err
}

// awaitSetAside returns when no mailbox of a subscriber's numbers is yet to be set aside. The worker
// notes then whose it was, for which that user has to be stored.
func (s *Backend) awaitSetAside(ctx context.Context, sub state.Subscriber) error {
	pending := func() bool {
		st := s.cfg.Controller.State()
		_, served := st.VoicemailGroup()
		return served && slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return st.UserServices(id.URI).Vacated })
	}
	if !pending() {
		return nil
	}
	s.settle(ctx)
	if err := s.syncMailboxes(ctx); err != nil {
		return err
	}
	_ = s.cfg.Controller.CatchUp(ctx) // else it is still pending
	if pending() {
		return api.Errorf(api.Unavailable, "the voicemail worker has yet to move the mailbox of %s", sub.Usable()).Advise("see 'bellwether status', then try again")
	}
	return nil
}

// fetchSubscriber returns a subscriber with the profile that the outside HSS has now.
func (s *Backend) fetchSubscriber(ctx context.Context, name string) (state.Subscriber, error) {
	aor, err := resolveIdentity(s.cfg.Controller.State(), s.home(), name)
	if err != nil {
		return state.Subscriber{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	refusal := s.fetchUser(ctx, aor)
	sub, stored := resolveSubscriber(s.cfg.Controller.State(), s.home(), name)
	switch {
	case refusal != nil && (!stored || refusal.Code != api.NotFound):
		return sub, refusal
	case !stored:
		return sub, noSubscriber(name)
	}
	return sub, nil
}
