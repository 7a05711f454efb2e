package scscf

import (
	"strconv"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
)

// watched implements notifier.Users.
type watched struct{ *CSCF }

func (c watched) IMPI(identity string) string {
	if impi := c.subscriberOf(identity); impi != "" {
		return impi
	}
	c.users.mu.RLock()
	defer c.users.mu.RUnlock()
	return c.users.byIdentity[identity]
}

func (c watched) Registration(identity string) notifier.Registration {
	s, ok := c.users.findCallee([]string{identity}, time.Now())
	if !ok || s.identity.Barred || c.movedAway(&user{IMPI: s.profile.IMPI, Contacts: s.contacts}) {
		return notifier.Registration{}
	}
	r := notifier.Registration{Identities: s.profile.Associated(s.identity.Set)}
	for _, a := range s.contacts {
		flow, _ := sipmsg.Params(a.Params).Value("reg-id")
		key := strconv.FormatUint(hashOf(a.URI, a.Instance()+flow).short(), 36)
		r.Contacts = append(r.Contacts, notifier.Contact{Key: key, URI: a.URI, Params: a.Params, Since: a.Since, Expires: a.Expires})
	}
	return r
}

// movedAway reports whether a user's contacts were left behind by a move to another group.
// The assignment may lag behind a REGISTER.
func (c *CSCF) movedAway(u *user) bool {
	group, _ := c.core.State().Assignment(state.SCSCF, u.IMPI)
	return group != c.cfg.Group && time.Since(u.lastRegistered()) >= moveWithin
}

func (c watched) Dialogs(impi, identity string) []notifier.Dialog {
	if c.subscriberOf(identity) != "" && !c.unbarred(impi, identity) {
		return nil
	}
	return c.dialogs.lamps(impi)
}

// MayWatch lets an unregistered user keep a subscription to reg, which tells of just that.
func (c watched) MayWatch(w notifier.Watcher, t notifier.Topic) bool {
	_, assigned := c.core.State().Assignment(state.SCSCF, w.IMPI)
	registered := assigned || c.users.holds(w.IMPI)
	switch {
	case w.IMPI == "":
		return t.Event == notifier.RegEvent
	case t.Event == notifier.SummaryEvent && !c.keepsSummary(w.IMPI, t.Identity):
		return false
	case t.Event != notifier.RegEvent:
		return registered && c.unbarred(w.IMPI, w.Identity)
	case !c.users.holds(w.IMPI) && c.IMPI(t.Identity) == "": // an outside HSS's profile ends with the registration
		return true
	}
	return c.unbarred(w.IMPI, w.Identity) && c.unbarred(w.IMPI, t.Identity)
}

// unbarred reports whether a subscriber has an identity, and may use it.
func (c watched) unbarred(impi, identity string) bool {
	var p hss.Profile
	if c.live != nil {
		p, _ = c.live.Profile(impi)
	} else {
		c.users.mu.RLock()
		p = c.users.user(impi).Profile
		c.users.mu.RUnlock()
	}
	id, ok := p.Identity(identity)
	return ok && !id.Barred
}
