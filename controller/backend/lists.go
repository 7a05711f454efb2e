package backend

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/backend/listing"
	"bellwether/controller/state"
)

// looks is how many subscribers one request may look at: some milliseconds.
const looks = 5000

// page is listing.List for one request.
func page(st *state.State, q listing.Query) (listing.Page, error) {
	q.Looks = looks
	p, err := listing.List(st, q)
	switch {
	case err == nil:
		return p, nil
	case q.Before != "":
		return p, callreport.NoPlace("before", q.Before)
	}
	return p, callreport.NoPlace("after", q.After)
}

func (s *Backend) Subscribers(_ context.Context, q api.SubscriberQuery) (api.SubscriberPage, error) {
	column, down := q.Sort.Column()
	order := listing.Order(column)
	if column == "identities" {
		order = listing.ByIdentity
	}
	st := s.cfg.Controller.State()
	p, err := page(st, listing.Query{Match: q.Match, Order: order, Down: down, After: q.After, Before: q.Before, Limit: q.Limit})
	out := api.SubscriberPage{Prev: p.Prev, Next: p.Next}
	for _, sub := range p.Subscribers {
		out.Subscribers = append(out.Subscribers, revised(st, sub))
	}
	return out, err
}

// Users lists the users of the S-CSCFs.
func (s *Backend) Users(_ context.Context, q api.UserQuery) (api.UserPage, error) {
	st := s.cfg.Controller.State()
	column, down := q.Sort.Column()
	ask := listing.Query{Match: q.Match, Registered: true, Order: listing.Order(column), Down: down, After: q.After, Before: q.Before, Limit: q.Limit}
	if q.Worker != "" {
		if _, ok := st.Worker(q.Worker); !ok {
			return api.UserPage{}, noWorker(q.Worker)
		}
		has := func(k state.Kind, user string) bool {
			s, _ := serving(st, k, user)
			return s.Home == q.Worker || s.Serving == q.Worker
		}
		ask.Keep = func(sub state.Subscriber) bool {
			return has(state.SCSCF, sub.IMPI) || slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return has(state.PCSCF, id.URI) })
		}
	}
	p, err := page(st, ask)
	out := api.UserPage{Prev: p.Prev, Next: p.Next}
	for _, sub := range p.Subscribers {
		out.Users = append(out.Users, registrations(st, sub)...)
	}
	return out, err
}

// registrations are the identities under which a subscriber is registered.
func registrations(st *state.State, sub state.Subscriber) []api.Registration {
	sc, ok := serving(st, state.SCSCF, sub.IMPI)
	if !ok {
		return nil
	}
	var out []api.Registration
	for _, id := range listing.Registered(st, sub) {
		pc, _ := serving(st, state.PCSCF, id.URI)
		out = append(out, api.Registration{Identity: listedAs(st, id.URI), IMPI: sub.IMPI, Name: sub.Name, PCSCF: pc, SCSCF: sc})
	}
	return out
}
