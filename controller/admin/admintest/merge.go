package admintest

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/backend/userdetails"
	"bellwether/controller/state"
)

// MergeSubscribers merges as a node does, in one batch.
func (s *Source) MergeSubscribers(_ context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Err != nil {
		return api.MergeResult{}, s.Err
	}
	m := merge.New(s.State.Domain, dryRun)
	changed, err := m.Merge(store{s}, all)
	if err != nil {
		return api.MergeResult{}, err
	}
	for _, sub := range changed {
		if err := s.taken(sub); err != nil {
			return api.MergeResult{}, err.(*api.Error).OnLine(sub.Line)
		}
	}
	progress(api.MergeProgress{Phase: api.MergeChecked, Done: len(all), Total: len(all)})
	if !dryRun {
		for _, sub := range changed {
			s.store(sub)
		}
		progress(api.MergeProgress{Phase: api.MergeStored, Done: len(all), Total: len(all)})
	}
	return m.Result, nil
}

// MergeDetails is the real implementation, on DialPlan and Media. The dial plan learns of the
// subscribers that get details.
func (s *Source) MergeDetails(ctx context.Context, all []api.SubscriberUpdate, dryRun bool) (api.MergeResult, error) {
	plan := func() *trunking.Admin { return s.DialPlan().(*trunking.Admin) }
	for _, u := range all {
		sub := state.Subscriber{IMPI: u.IMPI, Name: u.Name, Identities: []state.Identity{{URI: "sip:" + u.IMPI}}}
		if _, known := plan().State.Subscriber(u.IMPI); !known && !dryRun {
			if err := s.propose(ctx, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}); err != nil {
				return api.MergeResult{}, err
			}
		}
	}
	return userdetails.Store{DialPlan: plan, Media: s.Media}.Merge(ctx, all, dryRun)
}

// store is a Source, whose lock is held, as a merge.Store.
type store struct{ src *Source }

func (s store) Owner(uri string) (string, bool) { return s.src.owner(uri) }

func (store) Service(string) string { return "" }

func (store) Plan() *state.State { return state.New() }

func (s store) Subscriber(impi string) (api.NewSubscriber, bool) {
	if _, ok := s.src.subscribers[impi]; !ok {
		return api.NewSubscriber{}, false
	}
	return s.src.secrets[impi], true
}

// storeSecrets keeps sub with its secrets, for a later merge.
func (s *Source) storeSecrets(sub api.NewSubscriber) {
	if s.secrets == nil {
		s.secrets = map[string]api.NewSubscriber{}
	}
	old := s.secrets[sub.IMPI]
	if sub.Keep && !sub.HasPassword() {
		sub.HA1, sub.ShortHA1 = old.HA1, old.ShortHA1
	}
	if sub.Keep && sub.AKA == nil {
		sub.AKA = old.AKA
	}
	sub.Keep, sub.Was, sub.NoName = false, "", false
	s.secrets[sub.IMPI] = sub
}
