package scscf

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/document"
)

// A user leaves a node's workers by registering, which a handset may not do for two days. So it is
// de-registered with the event "deactivated", at which it registers at once (TS 24.229 §5.1.1.7).

// reregisterAfter is the age of a registration below which nobody is asked. It spaces the requests
// to a handset that has registered again and was not moved.
const reregisterAfter = time.Minute

// reregisterLeaving answers service.ReregisterQuery. It blocks.
func (c *CSCF) reregisterLeaving(_ context.Context, limit int) (asked int, _ error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for impi, offers := range c.notifier.Offers(notifier.RegEvent) {
		if asked >= limit {
			break
		}
		if !c.mayAskToLeave(impi, offers) {
			continue
		}
		asked++
		wg.Go(func() {
			if _, err := c.deregister(impi, document.Deactivated); err != nil {
				c.log.Warn("ask a handset to register again", "user", impi, "err", err)
			}
		})
	}
	return asked, nil
}

// mayAskToLeave reports whether a user depends on a worker of a leaving node, and loses nothing by
// a de-registration: it has no call, and each of its phones has a subscription to reg among offers.
func (c *CSCF) mayAskToLeave(impi string, offers []notifier.Offer) bool {
	c.users.mu.RLock()
	u := c.users.user(impi)
	c.users.mu.RUnlock()
	if len(u.Contacts) == 0 || time.Since(u.lastRegistered()) < reregisterAfter || c.movedAway(u) {
		return false
	}
	st := c.core.State()
	leaves := func(g state.GroupID) bool { return st.Draining(g) && st.Leaving(st.HomeNode(g)) }
	depends := leaves(c.cfg.Group)
	for _, a := range u.Contacts {
		p := c.pcscfIn(a.Path)
		watches := func(o notifier.Offer) bool {
			_, own := u.Profile.Identity(o.Topic.Identity)
			route := c.pcscfIn(o.RecordRoute)
			return own && route.Group == p.Group && route.Binding == p.Binding
		}
		if p.Group == 0 || !slices.ContainsFunc(offers, watches) {
			return false
		}
		depends = depends || leaves(p.Group)
	}
	return depends && len(c.dialogs.lamps(impi)) == 0
}
