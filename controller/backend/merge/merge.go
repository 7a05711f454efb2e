// Package merge decides what an import makes of the stored subscribers: what a row
// of a file gives replaces the stored value, and what it leaves out stays.
//
// It is pure: it reads no file and stores nothing. Whether an identity belongs to a
// subscriber outside the import is for the cluster state to say. Its errors name
// the line, and neither they nor its results hold a secret.
package merge

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Store has the stored subscribers, with their secrets.
type Store interface {
	Subscriber(impi string) (api.NewSubscriber, bool)
	// Owner returns the IMPI of the subscriber that has a public identity.
	Owner(uri string) (impi string, ok bool)
	// Service names what else than a subscriber answers the calls for a public identity; "" if nothing does.
	Service(uri string) string
	// Plan returns a state with the dial plan, and the users' services and former values.
	Plan() *state.State
}

// Import merges the rows of one file, in one or more batches.
type Import struct {
	Result  api.MergeResult // of the batches so far
	Changed string          // what an update with an intent has changed, in words

	domain string
	lines  map[string]int    // by IMPI
	owners map[string]string // IMPI by public identity
}

// New begins an import into a cluster with a home domain.
func New(domain string, dryRun bool) *Import {
	return &Import{Result: api.MergeResult{DryRun: dryRun}, domain: domain, lines: map[string]int{}, owners: map[string]string{}}
}

// Merge returns the subscribers that are new or changed by a batch of updates, each
// of which has passed its Check. One that loses its name has NoName. Its error is an *api.Error.
func (m *Import) Merge(store Store, batch []api.SubscriberUpdate) ([]api.NewSubscriber, error) {
	var changed []api.NewSubscriber
	for _, u := range batch {
		old, exists := lookup(store, u)
		if u.Disabled && !exists {
			continue
		}
		if u.Disabled {
			next, differs := m.disable(old, u.Line)
			if err := m.claim(next); err != nil {
				return nil, err
			}
			if differs {
				changed = append(changed, next)
			}
			continue
		}
		former := store.Plan().FormerValues(u.IMPI)
		if !exists && hasFormerSecret(former, old, u) {
			m.Result.Removed = append(m.Result.Removed, u.IMPI)
			m.Result.Warnings.Add("removed", u.Line, "%s has been removed, and is not added again with its old password or SIM; to do so, give --overwrite password", u.IMPI)
			continue
		}
		if exists && u.Intent == "" && (u.HasPassword() || u.AKA != nil) && old.HA1.Pending() {
			old.HA1, old.AKA = api.Credentials{}, nil
			exists = false // an import has begun to add the user, and this one goes on with that
		}
		if exists {
			u = m.withoutOutdated(former, old, u)
		}
		merged := apply
		if isDisabled(old) {
			merged = m.applyToDisabled
		}
		next, err := merged(old, u)
		if err = cmp.Or(checkIntent(old, exists, u), err); err == nil {
			err = cmp.Or(m.claim(next), checkFree(store, old, next))
		}
		if e, ok := errors.AsType[*api.Error](err); ok {
			return nil, e.OnLine(u.Line)
		} else if err != nil {
			return nil, err
		}
		if u.Staged && !exists {
			next = m.stage(next)
		}
		if exists && u.HasPassword() && !old.HA1.Locked() && !samePassword(old, next) {
			m.warnOfForwardings(store.Plan(), next, u.Details.Services)
		}
		if m.record(old, next, exists) {
			changed = append(changed, next)
		}
	}
	return changed, nil
}

// stage returns a new subscriber with secrets that nobody knows, so that no phone registers
// before the user's restrictions are stored.
func (m *Import) stage(s api.NewSubscriber) api.NewSubscriber {
	s.HA1, s.ShortHA1 = api.PendingCredentials(), api.Credentials{}
	if s.AKA != nil {
		locked := api.LockedAKA()
		locked.AMF = s.AKA.AMF
		s.AKA = locked
	}
	m.Result.Staged = append(m.Result.Staged, s.IMPI)
	return s
}

// lookup finds the subscriber that u means. A stored IMPI may have capitals in its
// domain, which a row has not; hashes are bound to the spelling, so only a row
// without a password can mean such a subscriber.
func lookup(store Store, u api.SubscriberUpdate) (api.NewSubscriber, bool) {
	if old, ok := store.Subscriber(u.IMPI); ok || u.HasPassword() {
		return old, ok
	}
	uri := "sip:" + u.IMPI
	if len(u.Identities) > 0 {
		uri = u.Identities[0].URI
	}
	if impi, ok := store.Owner(uri); ok && strings.EqualFold(impi, u.IMPI) && api.ShortName(impi) == api.ShortName(u.IMPI) {
		return store.Subscriber(impi)
	}
	return api.NewSubscriber{}, false
}

// checkIntent refuses to change somebody else than the update is meant for.
func checkIntent(old api.NewSubscriber, exists bool, u api.SubscriberUpdate) error {
	user := api.ShortName(u.IMPI)
	unfinished := old.HA1.Locked() && !isDisabled(old)
	sameSecret := unfinished || samePassword(old, u.NewSubscriber) || old.AKA != nil && u.AKA != nil && old.AKA.K == u.AKA.K
	switch {
	case u.Intent == api.SetUser && !exists:
		return api.Errorf(api.NotFound, "there is no user %s", user).Advise("add one with 'bellwether user add'")
	case u.Intent != api.AddUser || !exists || sameSecret && old.Name == u.Name:
		return nil
	case unfinished:
		return api.Errorf(api.Conflict, "an addition of %s was cut off", user).Advise("repeat that command, or first run 'bellwether user remove " + api.ShellQuote(user) + "'")
	}
	return api.Errorf(api.Conflict, "%s", strings.TrimSuffix(user+" is already a user: "+old.Name, ": ")).
		Advise("if you lack that user's password, run 'bellwether user set " + api.ShellQuote(user) + " --new-password'; for another person, choose another number")
}

// checkFree refuses a new identity that would take the calls of a service, or get none.
func checkFree(store Store, old, next api.NewSubscriber) error {
	for _, id := range next.Identities {
		if service := store.Service(id.URI); service != "" && !has(old.Identities, id.URI) {
			return api.Errorf(api.Conflict, "%s is %s", api.ShortName(strings.TrimPrefix(id.URI, "sip:")), service).Advise("choose another number")
		}
	}
	return nil
}

// apply returns old, which is zero for a new subscriber, as u changes it.
func apply(old api.NewSubscriber, u api.SubscriberUpdate) (next api.NewSubscriber, err error) {
	next = old
	next.IMPI, next.Line = cmp.Or(old.IMPI, u.IMPI), u.Line
	if next.Name = cmp.Or(u.Name, old.Name); u.NoName {
		next.Name, next.NoName = "", old.Name != ""
	}
	if old.IMPI != "" && len(u.Identities)+len(u.Numbers) == 0 && u.Realm == "" && !u.HasPassword() && u.AKA == nil {
		return next, nil // also for a user of an outside HSS, who has no secret here
	}
	if next.Identities, err = identities(old, u); err != nil {
		return next, err
	}
	if next.Realm, err = realm(old, u); err != nil {
		return next, err
	}
	if u.HasPassword() {
		next.HA1, next.ShortHA1 = hashes(old, u)
	}
	if u.AKA != nil {
		keys := *u.AKA
		if keys.AMF == "" && old.AKA != nil {
			keys.AMF = old.AKA.AMF
		}
		keys.AMF = cmp.Or(keys.AMF, api.DefaultAMF)
		next.AKA = &keys
	}
	return next, next.Check()
}

func identities(old api.NewSubscriber, u api.SubscriberUpdate) ([]api.Identity, error) {
	all := slices.Clone(u.Identities)
	switch {
	case len(all) > 0:
	case len(old.Identities) > 0:
		all = slices.Clone(old.Identities)
	default:
		all = []api.Identity{{URI: "sip:" + u.IMPI}}
	}
	given := len(all)
	for _, number := range u.Numbers {
		all = append(all, api.Identity{URI: number, Set: all[0].Set})
	}
	merged := all[:0]
	for i, id := range all {
		uri, err := sipmsg.ParseURI(id.URI)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "identity %q of %s cannot be read", id.URI, u.IMPI).Advise("write it as sip:user@domain or tel:+number")
		}
		if id.URI = uri.AOR(); i < given || !has(merged, id.URI) {
			merged = append(merged, id)
		}
	}
	return merged, nil
}

func has(all []api.Identity, uri string) bool {
	return slices.ContainsFunc(all, func(id api.Identity) bool { return id.URI == uri })
}

// realm keeps a password and its realm together: the hash covers the realm (RFC 7616
// §3.4.2). A row without a realm has its password hashed with that of the IMPI.
func realm(old api.NewSubscriber, u api.SubscriberUpdate) (string, error) {
	_, ofIMPI, _ := strings.Cut(u.IMPI, "@")
	given := cmp.Or(u.Realm, ofIMPI)
	switch {
	case old.Realm == "":
		return given, nil
	case u.HasPassword() && u.Realm == "" && !strings.EqualFold(old.Realm, given):
		return "", api.Errorf(api.Conflict, "%s is stored with the realm %s, and the row has a password but no realm", u.IMPI, old.Realm).
			Advise("add a column realm, with that realm or a new one")
	case u.HasPassword():
		return given, nil
	case u.Realm == "" || strings.EqualFold(old.Realm, given):
		return old.Realm, nil
	case old.HasPassword():
		return "", api.Errorf(api.Conflict, "the password of %s is stored for the realm %s", u.IMPI, old.Realm).Advise("give the password again")
	}
	return given, nil
}

// hashes returns the hashes to store. None of an earlier password survives.
func hashes(old api.NewSubscriber, u api.SubscriberUpdate) (full, short api.Credentials) {
	full, short = u.HA1, u.ShortHA1
	if !u.KeepHashes || !samePassword(old, u.NewSubscriber) {
		return full, short
	}
	full.MD5, short.MD5 = mergeHashes(old.HA1.MD5, old.ShortHA1.MD5, full.MD5, short.MD5)
	full.SHA256, short.SHA256 = mergeHashes(old.HA1.SHA256, old.ShortHA1.SHA256, full.SHA256, short.SHA256)
	return full, short
}

// mergeHashes merges one algorithm's hashes of the same password. A hash that is
// given for both user names is of one of them, so it displaces no stored pair that
// has it.
func mergeHashes(oldFull, oldShort, full, short string) (string, string) {
	if full == short && (full == oldFull || full == oldShort) {
		return cmp.Or(oldFull, full), cmp.Or(oldShort, short)
	}
	return cmp.Or(full, oldFull), cmp.Or(short, oldShort)
}

// samePassword reports whether a and b have a hash in common.
func samePassword(a, b api.NewSubscriber) bool {
	ofA, ofB := hashesOf(a), hashesOf(b)
	return slices.ContainsFunc(ofA, func(hash string) bool { return hash != "" && slices.Contains(ofB, hash) })
}

// claim refuses an IMPI or an identity that an earlier row has.
func (m *Import) claim(s api.NewSubscriber) error {
	if line, twice := m.lines[s.IMPI]; twice {
		return api.Errorf(api.Invalid, "IMPI %s is on line %d already", s.IMPI, line).Advise("give it once")
	}
	m.lines[s.IMPI] = s.Line
	for _, id := range s.Identities {
		if owner, twice := m.owners[id.URI]; twice {
			return api.Errorf(api.Conflict, "%s belongs to subscriber %s of line %d", id.URI, owner, m.lines[owner]).Advise("an identity has one subscriber")
		}
		m.owners[id.URI] = s.IMPI
	}
	return nil
}
