package pnadmin

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver"
)

const (
	listingTimeout = 2 * time.Second
	listingPoll    = 10 * time.Millisecond
)

// Numbers is that of admin.Source.
func (s *Source) Numbers() admin.NumberSource {
	return trunking.NumberCheck{Plan: s.dialPlan()}
}

func (s *Source) newNumberWatch() *deadend.Watch {
	return &deadend.Watch{
		DialPlan: func() (*state.State, dialplan.Network) {
			st, sites := s.pn.Directory.DialPlan()
			return st, s.pn.Directory.Network(sites)
		},
		Menu: func(ctx context.Context, identity string) (api.MenuChoices, error) {
			return mediaserver.Admin{Store: s.pn.RingSource(), Domain: s.cfg.Domain}.Choices(ctx, identity)
		},
		Full: s.answers.fullMailboxes,
	}
}

// fullMailboxes returns those of all PNs that have answered.
func (a *answers) fullMailboxes() (identities []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.reports {
		identities = append(identities, r.FullMailboxes...)
	}
	return identities
}

// plannedDeadEnds returns the public numbers that the subscribers of a merge would cut off.
func (s *Source) plannedDeadEnds(ctx context.Context, changed []api.NewSubscriber, all []api.SubscriberUpdate, result api.MergeResult) api.NumberReport {
	draft := s.dialPlan().Draft()
	if len(draft.State.Trunks()) == 0 {
		return api.NumberReport{}
	}
	for part := range slices.Chunk(changed, state.MaxSubscribers/2) {
		subs := make([]state.Subscriber, len(part))
		for i, n := range part {
			subs[i], _ = merge.Stored(n, s.cfg.Domain) // checkAll has read it
		}
		_ = draft.Stage(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: subs}}) // a failed check stops no import
	}
	return draft.ImportDeadEnds(ctx, all, result)
}

// awaitListed waits a moment until the dial plan has some subscribers as they were stored, so that the
// result of their change can name the numbers that it has cut off.
func (s *Source) awaitListed(ctx context.Context, changed []api.NewSubscriber) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	for len(changed) > 0 && len(s.pn.Directory.State().Trunks()) > 0 {
		st, n := s.pn.Directory.State(), changed[0]
		if _, listed := st.Subscription(n.IMPI); listed && st.LockedOut("sip:"+n.IMPI) == n.HA1.Locked() {
			changed = changed[1:]
		} else if !cadence.Sleep(ctx, listingPoll) {
			return
		}
	}
}
