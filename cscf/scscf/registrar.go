package scscf

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/eventrouter/deadline"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/assignment"
	"bellwether/ha"
)

// registrar holds the users of the group, each as the piece that is stored of it.
type registrar struct {
	c    *CSCF
	ends *deadline.Table[string]

	mu         sync.RWMutex
	users      map[string]kept      // by IMPI
	called     map[string]bool      // IMPIs that have no contact, and whose assignment waits for the end of a call
	byIdentity map[string]string    // IMPIs of registered ones, by each public identity of their profile
	moved      map[string]time.Time // when users came from another group, of the last moment
	total      Figures
	stopped    bool
}

// kept is a user at rest.
type kept struct {
	piece packed.Piece
	due   deadline.Second // when the registrar looks at it next; 0: never
}

func newRegistrar(c *CSCF) *registrar {
	group, _ := c.core.State().Group(c.cfg.Group) // so many are about to be loaded
	g := &registrar{
		c: c, users: make(map[string]kept, group.Users), called: make(map[string]bool), byIdentity: make(map[string]string, group.Users), moved: make(map[string]time.Time),
	}
	g.ends = deadline.New(c.core.After, g.expire)
	return g
}

func (g *registrar) stop() {
	g.mu.Lock()
	g.stopped = true
	g.mu.Unlock()
	g.ends.Stop()
}

// at returns the user of that IMPI, nil if there is none, with mu held. What is
// changed in it counts once it is put.
func (g *registrar) at(impi string) *user {
	k, ok := g.users[impi]
	if !ok {
		return nil
	}
	u, err := unpack(k.piece)
	if err != nil {
		panic(err) // only what was unpacked or packed before is kept
	}
	return u
}

// user is at, or a new one, which is not in the table until it is put.
func (g *registrar) user(impi string) *user {
	if u := g.at(impi); u != nil {
		return u
	}
	return &user{IMPI: impi}
}

// put makes the table hold a user as it is now, with mu held.
func (g *registrar) put(u *user) {
	piece := u.pack()
	u, _ = unpack(piece) // so the keys of the maps share its memory
	due := g.users[u.IMPI].due
	g.take(u.IMPI)
	delete(g.users, u.IMPI) // with its key
	g.place(u, piece, due)
	g.c.notifier.Changed(u.IMPI, u.Profile.Identities...)
}

// place adds the user of a piece. due is when the registrar looks at it.
func (g *registrar) place(u *user, piece packed.Piece, due deadline.Second) {
	g.users[u.IMPI] = kept{piece, g.arm(u, due)}
	g.count(u, 1)
	if len(u.Contacts) > 0 {
		for _, id := range u.Profile.Identities {
			g.byIdentity[id.URI] = u.IMPI
		}
	}
}

// take takes what a user adds to the figures and to the index away.
func (g *registrar) take(impi string) {
	u := g.at(impi)
	if u == nil {
		return
	}
	g.count(u, -1)
	for _, id := range u.Profile.Identities {
		if g.byIdentity[id.URI] == impi {
			delete(g.byIdentity, id.URI)
		}
	}
}

// check has credentials verified, whose use is noted and stored with the
// registration that follows.
func (g *registrar) check(impi string, verify func(*digest.Uses) digest.Verdict) digest.Verdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	u := g.user(impi)
	v := verify(&u.Uses)
	if v == digest.Right {
		g.put(u)
	}
	return v
}

// note stores that a user's credentials were used, by a REGISTER that changes
// nothing else.
func (g *registrar) note(impi string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.persist(impi, nil)
}

// update replaces a user's contacts by what change makes of them. The store
// and the assignment table are told with mu held, so that they hear of changes
// in the order in which they happened; neither blocks or calls back into the
// registrar. inherited, if not nil, are the contacts that a user has who moves
// here from another group. done hears when all of it is durable and the user is
// assigned; it is not called if change refuses. proved is the credential that has
// authenticated the REGISTER, and path its Path.
func (g *registrar) update(p hss.Profile, proved state.Credential, path []string, now time.Time, inherited []contact, change func(old []contact) ([]contact, *refusal), done func(error)) *refusal {
	g.mu.Lock()
	defer g.mu.Unlock()
	u := g.user(p.IMPI)
	old := u.Contacts
	present := g.c.core.State().Credential(p.IMPI, "")
	if proved.RevokedBy(present) {
		return refuse(403, "", "its password or SIM was revoked during the registration")
	}
	// Two phones may register at once: who moves here is not to move twice.
	moves := inherited != nil && now.Sub(g.moved[p.IMPI]) > moveWithin
	switch {
	case moves: // what is here is older
		old = inherited
	case u.Credential.RevokedBy(present):
		g.c.unbindOthers(p.IMPI, old, path)
		old = nil
	case u.Profile.Since != p.Since: // they are of a subscription that is gone
		old = nil
	}
	next, no := change(old)
	if no != nil {
		g.persist(p.IMPI, nil) // the nonce was used all the same
		return no
	}
	u.Profile, u.Contacts, u.Credential = p, next, present
	g.put(u)
	if moves {
		g.came(p.IMPI, now)
	}

	both := assignment.Both(done)
	g.persist(p.IMPI, both)
	if len(next) == 0 {
		if inherited != nil { // only who has a user can let go
			g.c.assigned.Hold(p.IMPI, func(state.GroupID, error) {})
		}
		g.release(p.IMPI)
		both(nil)
		return nil
	}
	g.c.assigned.Hold(p.IMPI, func(group state.GroupID, err error) {
		if err == nil && group != g.c.cfg.Group {
			err = fmt.Errorf("user is assigned to group %d: %w", group, errElsewhere)
		}
		both(err)
	})
	return nil
}

// came notes that a user came from another group, for a moment.
func (g *registrar) came(impi string, now time.Time) {
	g.moved[impi] = now
	g.c.core.After(moveWithin, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.moved[impi].Equal(now) {
			delete(g.moved, impi)
		}
	})
}

// forget drops a user without contacts and without nonces to remember.
func (g *registrar) forget(impi string) {
	g.take(impi)
	delete(g.users, impi)
}

// end is when something of a user ends next; zero: nothing does.
func (g *registrar) end(u *user) time.Time {
	var due time.Time
	for i := range u.Contacts {
		if e := u.Contacts[i].Expires; due.IsZero() || e.Before(due) {
			due = e
		}
	}
	if due.IsZero() {
		due = u.Uses.Until(g.c.cfg.Digest.Lifetime())
	}
	return due
}

// arm makes sure that the registrar looks at a user when something of it ends, and
// returns when it does next. Where that is earlier it sees then.
func (g *registrar) arm(u *user, next deadline.Second) deadline.Second {
	end := g.end(u)
	due := deadline.Of(end)
	if end.IsZero() || next != 0 && next <= due {
		return next
	}
	g.ends.Note(due, strings.Clone(u.IMPI)) // the piece may go before
	return due
}

// expire ends what is due.
func (g *registrar) expire(impis []string) {
	for _, impi := range impis {
		g.look(impi, time.Now())
	}
}

// look removes the contacts of a user whose time is over (TS 24.229 §5.4.1.4), and
// in the end the user.
func (g *registrar) look(impi string, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	k := g.users[impi]
	if k.due == 0 || k.due > deadline.Of(now) || g.stopped {
		return
	}
	k.due = 0
	g.users[impi] = k
	u := g.at(impi)
	before, since := slices.Clone(u.Contacts), u.lastRegistered()
	u.Contacts = slices.DeleteFunc(u.Contacts, func(a contact) bool { return !now.Before(a.Expires) })
	switch {
	case len(u.Contacts) != len(before):
		g.c.contactsRemoved(u.Profile, before, u.Contacts)
		if g.put(u); len(u.Contacts) == 0 {
			g.deregistered(u, hss.TimeoutDeregistration)
			g.c.refusals.Accepted(impi, since) // no contact has that time any more
		}
	case len(u.Contacts) == 0 && !now.Before(g.end(u)):
		g.forget(impi)
	default:
		k.due = g.arm(u, 0)
		g.users[impi] = k
		return
	}
	g.persist(impi, nil)
}

// drop forgets the contacts of a user whom another group serves.
func (g *registrar) drop(impi string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	u := g.at(impi)
	if u == nil {
		return
	}
	u.Contacts = nil
	g.put(u)
	g.c.assigned.Release(impi)
	g.persist(impi, nil)
}

// holds reports whether a user has a contact.
func (g *registrar) holds(impi string) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.has(impi)
}

// has is holds, with mu held.
func (g *registrar) has(impi string) bool {
	u := g.at(impi)
	return u != nil && len(u.Contacts) > 0
}

// releaseAgain is how long an assignment that a call needs waits before it is
// looked at again.
const releaseAgain = 5 * time.Second

// release ends the assignment of a user who has no contact any more, with mu held.
// As long as a call rings it stays: an I-CSCF that goes on with the call in the
// place of another one finds the way by it.
func (g *registrar) release(impi string) {
	if !g.c.dialogs.rung.has(impi) {
		g.c.assigned.Release(impi)
		return
	}
	if g.called[impi] {
		return // it is looked at again already
	}
	g.called[impi] = true
	g.c.core.After(releaseAgain, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.called, impi)
		if !g.stopped && !g.has(impi) {
			g.release(impi)
		}
	})
}

// releaseRung releases who was not registered any more when the group was taken
// over, and is called.
func (g *registrar) releaseRung() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, impi := range g.c.dialogs.rung.all() {
		if !g.has(impi) {
			g.release(impi)
		}
	}
}

// needs reports whether a user's assignment is to stay.
func (g *registrar) needs(impi string) bool { return g.holds(impi) || g.c.dialogs.rung.has(impi) }

// lose ends the assignment of a user who has no contact. One of whom nothing is
// known was lost; any other one has deregistered.
func (g *registrar) lose(impi string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.has(impi) || g.c.dialogs.rung.has(impi):
	case g.users[impi].piece != "":
		g.c.assigned.Release(impi)
	default:
		g.c.assigned.Lose(impi)
	}
}

// bound returns the contacts of an implicit registration set of a user.
func (g *registrar) bound(impi string, set int, now time.Time) []contact {
	g.mu.RLock()
	defer g.mu.RUnlock()
	var out []contact
	if u := g.at(impi); u != nil {
		for _, a := range u.Contacts {
			if a.Set == set && now.Before(a.Expires) {
				out = append(out, a)
			}
		}
	}
	return out
}

// owns reports whether a public identity is one of a user, now or when the user
// registered. A user of whom nothing is known any more may still leave a call.
func (g *registrar) owns(impi, aor string) bool {
	if impi == "" {
		return false
	}
	known := false
	if g.c.live != nil {
		if p, ok := g.c.live.Profile(impi); ok {
			known = true
			if _, ok := p.Identity(aor); ok {
				return true
			}
		}
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	if u := g.at(impi); u != nil && u.Profile.IMPI != "" {
		_, ok := u.Profile.Identity(aor)
		return ok
	}
	return !known
}

// registered reports whether the group serves the identity.
func (g *registrar) registered(aor string) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	_, ok := g.byIdentity[aor]
	return ok
}

// deregistered ends the assignment of a user and tells the HSS.
func (g *registrar) deregistered(u *user, why hss.AssignmentType) {
	g.release(u.IMPI)
	if len(u.Profile.Identities) > 0 {
		q := hss.ServerAssignment{IMPI: u.IMPI, IMPU: u.Profile.Identities[0].URI, Server: g.c.cfg.Group, Type: why}
		g.c.cfg.HSS.ServerAssignment(q, func(hss.ServerAssignmentAnswer, error) {})
	}
}

// persist makes the store hold what the table holds of a user, with mu held.
func (g *registrar) persist(impi string, durable func(error)) {
	u := g.at(impi)
	if u == nil {
		g.c.store.Delete(g.c.cfg.Group, userPrefix+impi, durable)
		return
	}
	g.c.store.Share(g.c.cfg.Group, userPrefix+impi, g.c.readableByAll(u, g.users[impi].piece), g.recordExpiry(u), durable)
}

func (g *registrar) recordExpiry(u *user) time.Time {
	until := u.Uses.Until(g.c.cfg.Digest.Lifetime())
	for i := range u.Contacts {
		until = later(until, u.Contacts[i].Expires)
	}
	return until
}

// load takes a user from the store. It decodes into scratch, so that a start leaves no garbage.
// A record without a credential, as of an earlier release, gets the user's present one.
func (g *registrar) load(r ha.Record, now time.Time, scratch *user) error {
	u, err := decodeUser(scratch, r)
	if err != nil {
		return err
	}
	piece, st, adopts := packed.Of(r.Value), g.c.core.State(), false
	if u.Credential.IsZero() && len(u.Contacts) > 0 {
		u.Credential = st.Credential(u.IMPI, "")
		adopts = !u.Credential.IsZero()
	}
	if adopts {
		piece = ""
	}
	if step := role.StepSince(r, g.recordExpiry(u)); step != 0 {
		u.shift(step)
		piece = ""
	}
	for i := range u.Contacts {
		if end := graced(u.Contacts[i].Expires, now); end != u.Contacts[i].Expires {
			u.Contacts[i].Expires = end
			piece = ""
		}
	}
	if piece == "" {
		piece = u.pack()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, ok := g.users[u.IMPI]; ok {
		return nil
	}
	// What ended while nobody served the group is ended by the timer, at once.
	if g.place(u, piece, 0); g.end(u).IsZero() {
		g.forget(u.IMPI)
		g.persist(u.IMPI, nil)
	} else if adopts && storesCredentials(st) {
		g.persist(u.IMPI, nil)
	}
	return nil
}

// graced is when what was to end just now ends at a group's new server: what
// would have prolonged it may have come while nobody served the group.
func graced(end, now time.Time) time.Time {
	if end.After(now.Add(-takeoverGrace)) && end.Before(now.Add(takeoverGrace)) {
		return now.Add(takeoverGrace)
	}
	return end
}

// count adds a user to the total, or takes it away.
func (g *registrar) count(u *user, by int) {
	g.total.Users += by * min(len(u.Contacts), 1)
	g.total.Contacts += by * len(u.Contacts)
	for _, id := range u.Profile.Identities {
		if slices.ContainsFunc(u.Contacts, func(a contact) bool { return a.Set == id.Set }) {
			g.total.Identities += by
		}
	}
}

func (g *registrar) figures() Figures {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.total
}

// served is a user as requests are served for it.
type served struct {
	profile  hss.Profile
	identity state.Identity
	contacts []contact // live ones of the identity's set
}

// find returns the registered user of the first of the identities that has
// one here, judged by the current profile. The assignment does not count: while a
// user moves, the hop before may have an older or a newer copy of the cluster state.
func (g *registrar) find(ids []string, now time.Time) (served, bool) {
	for _, aor := range ids {
		g.mu.RLock()
		u := g.at(g.byIdentity[aor])
		if u == nil { // the identity may be newer than the registration
			u = g.at(g.c.subscriberOf(aor))
		}
		g.mu.RUnlock()
		if u == nil || u.revokedIn(g.c.core.State()) {
			continue
		}
		s, all, impi := served{profile: u.Profile}, u.Contacts, u.IMPI
		if g.c.live != nil {
			p, ok := g.c.live.Profile(impi)
			if !ok || p.Since != s.profile.Since {
				continue
			}
			s.profile = p
		}
		var ok bool
		if s.identity, ok = s.profile.Identity(aor); !ok {
			continue
		}
		s.contacts = slices.DeleteFunc(all, func(a contact) bool { return a.Set != s.identity.Set || !now.Before(a.Expires) })
		if len(s.contacts) > 0 {
			return s, true
		}
	}
	return served{}, false
}

// Contact is a registered phone, for people.
type Contact struct {
	URI     string
	Path    []string
	Q       float64
	CallID  string
	Expires time.Time
}

// Registration is a registered public identity, for people.
type Registration struct {
	IMPI         string
	Identity     string
	Identities   []string // implicit registration set less the barred ones, default first
	ServiceRoute string
	Contacts     []Contact
	Expires      time.Time // of the longest contact
}

// Registration returns the registration of a public identity, given in
// canonical form.
func (c *CSCF) Registration(aor string) (Registration, bool) {
	s, ok := c.users.find([]string{aor}, time.Now())
	if group, assigned := c.core.State().Assignment(state.SCSCF, s.profile.IMPI); !ok || assigned && group != c.cfg.Group {
		return Registration{}, false
	}
	r := Registration{
		IMPI: s.profile.IMPI, Identity: aor, Identities: s.profile.Associated(s.identity.Set), ServiceRoute: c.serviceRoute(s.profile),
	}
	for _, a := range s.contacts {
		r.Contacts = append(r.Contacts, Contact{
			URI: a.URI, Path: slices.Clone(a.Path), Q: float64(a.Q) / 1000, CallID: a.CallID, Expires: a.Expires,
		})
		if a.Expires.After(r.Expires) {
			r.Expires = a.Expires
		}
	}
	return r, true
}
