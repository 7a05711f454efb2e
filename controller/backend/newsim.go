package backend

import (
	"context"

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
	if err := s.Propose(context.WithoutCancel(ctx), state.Command{ReplaceExternal: &state.ReplaceExternal{Old: old.IMPI, New: sub.IMPI}}); err != nil {
		return result, err
	}
	s.Record(ctx, "hss replace", old.IMPI, "by "+sub.IMPI)
	result.Text = sub.IMPI + " replaces " + old.IMPI + ", and has its name, services, groups and routes"
	return result, nil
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
