// Package saveduser decides what a restore brings back of the users in a backup.
//
// It is pure, and leaves mailboxes to package voicemail.
//
// Invariants: a user returns as the same holder or not at all, and what the user names means the
// holders of the backup. Into a running system a restore only adds. A credential that has been
// revoked returns only to a user whom the operator names.
//
// Failure modes: a user whose number has another holder is refused with an *api.Error.
package saveduser

import (
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
)

// User is what a cluster state has of one user. Its CBOR keys are on the wire.
type User struct {
	Subscriber state.Subscriber `cbor:"1,keyasint"`
	External   bool             `cbor:"2,keyasint,omitempty"`
	Profile    *state.Profile   `cbor:"3,keyasint,omitempty"`
	Services   state.MMTel      `cbor:"4,keyasint"`
	Caller     state.Caller     `cbor:"5,keyasint"`
	// Extensions are those of the user's numbers.
	Extensions []state.Extension `cbor:"6,keyasint,omitempty"`
}

// Find returns the user of a backup's state who has a number, an identity or an IMPI.
func Find(saved *state.State, name string) (u User, _ error) {
	domain, _ := saved.Setting(state.DomainSetting)
	impi := name
	for _, identity := range []string{name, "sip:" + name, dialplan.Identity(saved, domain, name)} {
		if owner, ok := saved.IMPI(identity); ok {
			impi = owner
		}
	}
	sub, ok := saved.Subscriber(impi)
	if !ok {
		if sub, ok = saved.Subscriber(name + "@" + domain); !ok {
			return u, Missing(name)
		}
	}
	services, _ := saved.MMTel(sub.IMPI)
	services.IMPI, services.Internal = sub.IMPI, Marks(saved, domain, services.Internal, services.Targets())
	u = User{Subscriber: sub, External: saved.External(sub.IMPI), Profile: saved.Profile(sub.IMPI), Services: services, Caller: saved.Caller(sub.IMPI)}
	for _, id := range sub.Identities {
		if e, ok := saved.Extension(dialplan.UserOf(id.URI)); ok {
			e.Internal = Marks(saved, domain, e.Internal, e.Targets())
			u.Extensions = append(u.Extensions, e)
		}
	}
	return u, nil
}

// Missing refuses a user whom a backup lacks.
func Missing(name string) error {
	return api.Errorf(api.NotFound, "the backup has no user %.80q", name).Advise("take an earlier one from 'bellwether backup list'")
}

// Taken refuses a user whose number has another holder.
func Taken(identity string) error {
	return api.Errorf(api.Conflict, "%s has another holder than in the backup", strings.TrimPrefix(identity, "sip:")).
		Advise("remove that one first, or hand over only the messages with 'bellwether voicemail restore'")
}

// Marks binds targets to the holders of a backup's state. One of version 0.2.0 has no such marks.
func Marks(saved *state.State, domain string, marks state.Names, targets []state.Target) state.Names {
	names := make([]string, len(targets))
	for i, target := range targets {
		names[i] = string(target)
	}
	return marks.Mark(names, reach.Call{State: saved, Domain: domain}.HolderOf)
}

// Forwardings returns those of saved services that the present ones lack.
func Forwardings(saved, now state.MMTel) (all []api.Forwarding) {
	for i, target := range saved.Targets() {
		f := api.Forwarding{User: saved.IMPI, Target: string(target)}
		if target != "" && target != now.Targets()[i] && !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	return all
}

// Restore returns the commands that add what a state lacks of a user.
func (u User) Restore(now *state.State) (cmds []state.Command, r api.RestoredUsers, _ error) {
	sub := u.Subscriber
	present, exists := now.Subscriber(sub.IMPI)
	if exists && present.Holder() != sub.Holder() {
		return nil, r, Taken(sub.IMPI)
	}
	if !exists {
		if err := u.checkFree(now); err != nil {
			return nil, r, err
		}
		r.Returning = []string{sub.IMPI}
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}, New: true, Restore: true}})
		present = sub
	} else if hasCredentials(sub) && !hasCredentials(present) && !now.External(sub.IMPI) {
		r.Returning = []string{sub.IMPI}
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{withCredentials(present, sub)}}})
	}
	if u.Profile != nil && now.Profile(sub.IMPI) == nil && !u.External {
		cmds = append(cmds, state.Command{PutProfile: &state.PutProfile{Profile: *u.Profile}})
	}
	if none := (state.Caller{IMPI: sub.IMPI}); u.Caller != none && now.Caller(sub.IMPI) == none {
		cmds = append(cmds, state.Command{DialPlan: &state.DialPlanChange{PutCaller: &u.Caller}})
	}
	if _, has := now.MMTel(sub.IMPI); !has && !u.Services.Empty() {
		cmds, r.Forwardings = append(cmds, u.Services.Put()), Forwardings(u.Services, state.MMTel{})
	}
	for _, e := range u.Extensions {
		own := slices.ContainsFunc(present.Identities, func(id state.Identity) bool { return dialplan.UserOf(id.URI) == e.Number })
		if _, has := now.Extension(e.Number); own && !has && !e.Answers() {
			cmds = append(cmds, withoutOthersRights(e, sub.IMPI).Put())
		}
	}
	return cmds, r, nil
}

// withoutOthersRights keeps only the user's own right to the night switch: such a right does not name its holder.
func withoutOthersRights(e state.Extension, impi string) state.Extension {
	if e.Hours == nil || e.Hours.NightBy == nil {
		return e
	}
	for _, other := range e.Hours.NightBy.Users {
		if other != impi {
			e, _ = e.WithoutNightUser(other)
		}
	}
	return e
}

func (u User) checkFree(now *state.State) error {
	if u.External {
		return api.Errorf(api.Conflict, "%s is a user of the outside HSS", u.Subscriber.IMPI).
			Advise("add the user there, and hand over the messages with 'bellwether voicemail restore'")
	}
	for _, id := range u.Subscriber.Identities {
		number := dialplan.UserOf(id.URI)
		e, _ := now.Extension(number)
		shared := slices.ContainsFunc(u.Extensions, func(was state.Extension) bool { return was.Number == number && was.Answers() })
		if now.HolderOf(id.URI) != 0 || e.Answers() && !shared {
			return Taken(id.URI)
		}
	}
	return nil
}

// Compare returns what it does to users that a backup's state takes the place of another.
func Compare(saved, now *state.State) (r api.RestoredUsers) {
	has := func(st *state.State, sub state.Subscriber) bool {
		other, ok := st.Subscription(sub.IMPI)
		return ok && other.Holder() == sub.Holder()
	}
	for sub := range saved.Subscribers() {
		var present state.MMTel
		if has(now, sub) {
			present, _ = now.MMTel(sub.IMPI)
		} else if !saved.Transient(sub.IMPI) {
			r.Returning = append(r.Returning, sub.IMPI)
		}
		services, _ := saved.MMTel(sub.IMPI)
		r.Forwardings = append(r.Forwardings, Forwardings(services, present)...)
	}
	for sub := range now.Subscribers() {
		if !has(saved, sub) && !now.Transient(sub.IMPI) {
			r.Lost = append(r.Lost, sub.IMPI)
		}
	}
	return r
}
