package state

import (
	"cmp"
	"slices"
)

// An outside HSS may give a number to another private identity. That is a new holder, unless the
// operator says that it is the same user's new SIM.

// ReplaceExternal makes the external subscriber New the user that Old was, and removes Old. New
// gets the Holder, the name, the services, the rights and the waiting short messages. Old must
// have no identity left that is not barred.
type ReplaceExternal struct {
	Old string `cbor:"o"`
	New string `cbor:"n"`
}

func (r *ReplaceExternal) validate() error {
	if r.Old == r.New {
		return invalid("subscriber %.60q cannot replace itself", r.Old)
	}
	return firstError(checkText("IMPI", r.Old, maxName), checkText("IMPI", r.New, maxName))
}

func (s Subscriber) hasFormer() bool { return s.Former != 0 }

// Usable returns the first identity that is not barred, or "".
func (s Subscriber) Usable() string {
	for _, id := range s.Identities {
		if !id.Barred {
			return id.URI
		}
	}
	return ""
}

// dropHolders takes out the other external subscribers who have an identity of sub, for keepRest.
func (c *change) dropHolders(sub Subscriber) (dropped []Subscriber) {
	for _, id := range sub.Identities {
		impi, _ := c.identities.get(id.URI)
		if _, external := c.externals.get(impi); external && impi != sub.IMPI {
			holder, _ := c.subscriber(impi)
			dropped = append(dropped, holder)
			c.dropSubscriber(impi)
		}
	}
	return dropped
}

// keepRest puts a dropped subscriber back, with the identities that nobody has taken. One who has
// none left gets the barred identity of the IMPI, as a SIM has it (TS 23.003 §13.4B).
func (c *change) keepRest(sub Subscriber) {
	taken := func(id Identity) bool { _, ok := c.identities.get(id.URI); return ok }
	if sub.Identities = slices.DeleteFunc(sub.Identities, taken); len(sub.Identities) > 0 {
		c.addSubscriber(sub)
		return
	}
	own := Identity{URI: sipScheme + sub.IMPI, Barred: true}
	if _, psi := c.psis.get(own.URI); !psi && !taken(own) && checkAOR(own.URI) == nil {
		sub.Identities = []Identity{own}
	}
	if c.addSubscriber(sub); len(sub.Identities) == 0 {
		c.endExternal(sub.IMPI)
	}
}

func (c *change) replaceExternal(r *ReplaceExternal) Result {
	for _, impi := range []string{r.Old, r.New} {
		if _, ok := c.externals.get(impi); !ok {
			return refused(NotFound, "%s is no subscriber of the outside HSS", impi)
		}
	}
	old, _ := c.subscriber(r.Old)
	if identity := old.Usable(); identity != "" {
		return refused(Conflict, "%s still has %s", r.Old, identity)
	}
	sub, _ := c.subscriber(r.New)
	sub.Former, sub.Name = old.Holder(), cmp.Or(old.Name, sub.Name)
	c.dropSubscriber(sub.IMPI)
	c.addSubscriber(sub)
	c.s.dial.moveUser(r.Old, r.New)
	c.s.sms.moveUser(r.Old, r.New)
	return c.endExternal(r.Old)
}

// moveUser gives one subscriber what the dial plan has of another.
func (p *dialPlan) moveUser(from, to string) {
	if caller, ok := valueAt(p.callers, from); ok {
		caller.IMPI = to
		p.putCaller(caller)
	}
	if services, ok := valueAt(p.mmtel, from); ok {
		services.IMPI = to
		p.putMMTel(services)
	}
	for e := range valuesOf(p.extensions) {
		if e, named := e.WithoutNightUser(from); named {
			e.Hours.NightBy.Users = NamesOf(append(e.Hours.NightBy.Users, to)...)
			_ = p.putExtension(e) // a replacement passes no limit
		}
	}
}

// moveUser gives one subscriber the messages that wait for another.
func (s *smsStore) moveUser(from, to string) {
	for _, waiting := range slices.Collect(s.queued(from)) {
		m := *waiting
		setOrRemove(&s.queues, m.queueKey(), nil)
		s.count(&m, -1)
		m.Queue = to
		s.store(&m)
	}
}
