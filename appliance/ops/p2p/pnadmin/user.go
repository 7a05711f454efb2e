package pnadmin

import (
	"context"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/cscf/pn/directory"
	"bellwether/ha/chord"
)

func servedBy(pn chord.Peer) api.Serving { return api.Serving{Home: string(pn), Serving: string(pn)} }

// User is that of admin.Source.
func (s *Source) User(ctx context.Context, identity string) (api.User, error) {
	u, err := s.subscriber(ctx, identity)
	if err != nil {
		return api.User{}, err
	}
	if len(u.Phones) == 0 {
		return api.User{}, s.unregistered(ctx, u)
	}
	out := api.User{
		Identity: u.AOR, IMPI: impiOf(u), Name: u.Name, Identities: []string{u.AOR}, PCSCF: servedBy(u.PN()), SCSCF: servedBy(u.Owner),
		Path: []string{}, ServiceRoute: []string{}, LastRefusal: u.Refusal,
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	for _, c := range u.Phones {
		contact := api.Contact{URI: c.URI, Flow: c.Flow + " at " + string(c.PN), Q: float64(c.Q) / 1000, Expires: time.Now().Add(c.TTL).Round(time.Second)}
		if s.pn.Reports.Disconnected(ctx, c) {
			contact.Flow += " (closed, so it gets no calls)"
		}
		if out.Contacts = append(out.Contacts, contact); contact.Expires.After(out.Expires) {
			out.Expires = contact.Expires
		}
	}
	return out, nil
}

// unregistered says that a user has no phone and, where that is known, why not.
func (s *Source) unregistered(ctx context.Context, u directory.User) error {
	stored, err := s.pn.Directory.UserWithSecrets(ctx, u.AOR)
	if err != nil {
		return unavailable(err)
	}
	sub, _ := merge.Stored(withSecrets(stored, s.cfg.Domain), s.cfg.Domain) // its identity is a stored one
	if err := merge.CheckLockout(sub, u.AOR); err != nil {
		return err
	}
	if r := u.Refusal; r != nil {
		return api.Errorf(api.NotFound, "%s is not registered: its phone was refused at %s, because %s", u.AOR, r.At.Local().Format("2006-01-02 15:04:05 MST"), r.Cause)
	}
	return api.Errorf(api.NotFound, "%s is not registered", u.AOR).Advise("see 'bellwether call failures --refused' for what its phone was answered")
}

// Deregister is that of admin.Source.
func (s *Source) Deregister(ctx context.Context, identity string, reregister bool) (api.Deregistration, error) {
	if reregister {
		return api.Deregistration{}, admin.RingLacks("way to ask a phone to register again", "de-register without that; the phone returns with its next refresh")
	}
	u, err := s.subscriber(ctx, identity)
	if err != nil {
		return api.Deregistration{}, err
	}
	n, err := s.pn.Directory.Deregister(ctx, u.AOR)
	if err == nil {
		s.Record(ctx, "user deregister", impiOf(u), "")
	}
	return api.Deregistration{IMPI: impiOf(u), Contacts: n}, unavailable(err)
}
