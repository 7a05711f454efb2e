package scscf

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/release"
)

// A registration, a call and a subscription keep the state.Credential under which they began. What
// has a revoked one serves nobody, and is ended when the cluster state changes or the group is loaded.

const (
	// revokeWidth is how many users' registrations one change ends at a time.
	revokeWidth = 32
	// loadedPause lets the worker begin to serve a group before its phones are told anything.
	loadedPause = 100 * time.Millisecond
	// lampPause is how long the phones of a removed user stay bound, for the NOTIFY that puts their lamps out.
	lampPause = 250 * time.Millisecond
)

// stateCursor has the last cluster state that was searched for revocations.
type stateCursor struct {
	mu   sync.Mutex
	seen *state.State
}

// advance returns the last state and the present one.
func (s *stateCursor) advance(present func() *state.State) (before, now *state.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.seen
	s.seen = present()
	return before, s.seen
}

// StateChanged implements role.StateWatcher.
func (c *CSCF) StateChanged() {
	c.sms.StateChanged()
	before, now := c.cursor.advance(c.core.State)
	if !storesCredentials(before) && storesCredentials(now) {
		go c.users.storeCredentials()
	}
	if !now.SameSubscribers(before) {
		go c.endAccess(before, now)
	}
	if confined := now.ConfinedSince(before); len(confined) > 0 {
		go c.confine(confined)
	}
}

// endAccess ends what the users had who were revoked between two states. It blocks.
func (c *CSCF) endAccess(before, now *state.State) {
	impis := now.RevokedSince(before)
	if len(impis) == 0 {
		return
	}
	revoked := make(map[string]bool, len(impis))
	for _, impi := range impis {
		revoked[impi] = true
	}
	c.dialogs.endRevoked(func(e *dialogSet) bool { return revoked[e.Owner] || revoked[e.Callee] })
	c.endRegistrations(impis)
}

// endLoadedAccess ends what was revoked while nobody served the group. impis are the users of such
// registrations. The notifier checks its own records.
func (c *CSCF) endLoadedAccess(impis []string) {
	c.core.After(loadedPause, func() {
		if c.stopped.Load() {
			return
		}
		c.StateChanged() // the worker does not report a change during Load
		go func() {
			c.dialogs.endRevoked(func(*dialogSet) bool { return true })
			c.endRegistrations(impis)
			c.confine(c.core.State().ConfinedSince(state.New()))
		}()
	})
}

// endRegistrations ends the revoked contacts and subscriptions of some users. It blocks.
func (c *CSCF) endRegistrations(impis []string) {
	var removed, present []string
	for _, impi := range impis {
		if c.core.State().HolderOfIMPI(impi) == 0 && c.users.holds(impi) {
			removed = append(removed, impi)
			c.notifier.Update(impi)
		} else {
			present = append(present, impi)
		}
	}
	if len(removed) > 0 {
		c.core.After(lampPause, func() { go c.deregisterRevoked(removed) })
	}
	c.deregisterRevoked(present)
}

// deregisterRevoked is deregister for revoked contacts, and in the same order: the bindings end
// before a NOTIFY has a phone register again.
func (c *CSCF) deregisterRevoked(impis []string) {
	var users errgroup.Group
	users.SetLimit(revokeWidth)
	for _, impi := range impis {
		if c.stopped.Load() {
			break
		}
		users.Go(func() error {
			c.users.mu.RLock()
			u := c.users.user(impi)
			c.users.mu.RUnlock()
			if gone, _ := splitRevoked(c.core.State(), u); len(gone) > 0 {
				if !c.assignedElsewhere(impi) {
					c.unbind(&user{IMPI: impi, Contacts: gone})
				}
				c.users.removeRevoked(impi)
			}
			c.notifier.Update(impi)
			return nil
		})
	}
	_ = users.Wait() // none fails
}

// assignedElsewhere reports whether another group has a user, and so the bindings of its phones.
func (c *CSCF) assignedElsewhere(impi string) bool {
	group, assigned := c.core.State().Assignment(state.SCSCF, impi)
	return assigned && group != c.cfg.Group
}

// revokedIn reports whether a state has revoked the credential of a user's contacts.
func (u *user) revokedIn(st *state.State) bool {
	return u.Credential.RevokedBy(st.Credential(u.IMPI, ""))
}

// splitRevoked sorts the contacts of a user. All are gone with their credential, and those of an
// implicit registration set when that is barred as a whole.
func splitRevoked(st *state.State, u *user) (gone, kept []contact) {
	if u.revokedIn(st) {
		return u.Contacts, nil
	}
	otherSet := func(id state.Identity) bool { return id.Set != u.Profile.Identities[0].Set }
	if u.Credential.IsZero() || !slices.ContainsFunc(u.Profile.Identities, otherSet) {
		return nil, u.Contacts // the barring of the only set revokes the credential
	}
	sub, _ := st.Subscription(u.IMPI)
	for _, a := range u.Contacts {
		if slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.Set == a.Set && !id.Barred }) {
			kept = append(kept, a)
		} else {
			gone = append(gone, a)
		}
	}
	return gone, kept
}

// removeRevoked removes the revoked contacts of a user, unless a REGISTER has replaced them.
func (g *registrar) removeRevoked(impi string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	st, u := g.c.core.State(), g.user(impi)
	gone, kept := splitRevoked(st, u)
	if len(gone) == 0 || g.stopped {
		return
	}
	defer g.persist(impi, nil)
	before := u.Contacts
	u.Contacts = kept
	g.put(u)
	switch {
	case g.c.assignedElsewhere(impi):
	case len(kept) > 0:
		g.c.contactsRemoved(u.Profile, before, kept)
	case st.Credential(impi, "").IsZero():
		g.announceRemoval(u, before, document.Rejected)
	default:
		g.announceRemoval(u, before, document.Deactivated)
	}
}

// unbindOthers ends the bindings of revoked contacts that a REGISTER with a Path replaces, apart
// from its own. It does not block.
func (c *CSCF) unbindOthers(impi string, revoked []contact, path []string) {
	own := c.pcscfIn(path).Binding
	others := slices.DeleteFunc(slices.Clone(revoked), func(a contact) bool { return c.pcscfIn(a.Path).Binding == own })
	if len(others) > 0 {
		go c.unbind(&user{IMPI: impi, Contacts: others})
	}
}

// credentialOf is notifier.Config.Credential.
func (c *CSCF) credentialOf(w notifier.Watcher) (state.Credential, bool) {
	return c.core.State().Credential(w.IMPI, w.Identity), true
}

// noteCredentials ties a set to the credentials that its users have now, where it has none.
func (l *dialogs) noteCredentials(e *dialogSet) {
	st := l.c.core.State()
	if e.Owner != "" && e.OwnerCredential.IsZero() {
		e.OwnerCredential = st.Credential(e.Owner, e.By)
	}
	if e.Callee != "" && e.CalleeCredential.IsZero() {
		e.CalleeCredential = st.Credential(e.Callee, e.Answerer)
	}
}

// revocation returns the cause for which a session has to end because a party has lost access, or "".
func (l *dialogs) revocation(e *dialogSet) string {
	st := l.c.core.State()
	switch {
	case e.Halves.empty(), e.Emergency, e.Callback:
	case slices.ContainsFunc(e.users(), func(impi string) bool { return l.removed(e, impi) }):
		return release.SubscriberRemoved
	case e.OwnerCredential.RevokedBy(st.Credential(e.Owner, e.By)):
		return release.AccessRevoked
	case e.Halves.Term != "" && e.CalleeCredential.RevokedBy(st.Credential(e.Callee, e.Answerer)):
		return release.AccessRevoked
	}
	return ""
}

// revokedSubscription reports whether a set is a subscription at an application server or a
// phone, whose subscriber has lost access.
func (l *dialogs) revokedSubscription(e *dialogSet) bool {
	if e.Sub == 0 || !e.Halves.empty() || !e.Answered.IsZero() {
		return false
	}
	return e.OwnerCredential.RevokedBy(l.c.core.State().Credential(e.Owner, e.By))
}

// endRevoked does for the selected sets what their next sweep would do about a revocation.
func (t *dialogTable) endRevoked(selected func(*dialogSet) bool) {
	now := time.Now()
	for l := range t.locked() {
		for k, e := range l.sets {
			if !l.stopped && e.Cause == "" && selected(e) {
				l.resumeRelease(k, e, true, now)
			}
		}
	}
}
