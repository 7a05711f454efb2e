package notifier

import (
	"slices"
	"time"

	"bellwether/cscf/service/notifier/document"
)

// Routes returns the route set of each subscription of a watcher.
func (n *Notifier) Routes(impi string) (all [][]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range n.owned[impi] {
		all = append(all, s.RecordRoute)
	}
	return all
}

// Reject ends those subscriptions of a watcher that have a selected entry in their route set. It is
// for a loss of access that Config.Credential cannot tell.
func (n *Notifier) Reject(impi string, selected func(entry string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range n.owned[impi] {
		if slices.ContainsFunc(s.RecordRoute, selected) {
			s.rejected = true
			n.endIfRevoked(s)
		}
	}
}

// The methods below are called with mu held.

// revocation returns why the credential of a subscription is revoked, or "": Deactivated if the
// watcher has another one, and else Rejected. A subscription without one gets the present one.
func (n *Notifier) revocation(s *subscription) document.ContactEvent {
	if s.rejected {
		return document.Rejected
	}
	if n.cfg.Credential == nil {
		return ""
	}
	present, known := n.cfg.Credential(s.Watcher)
	switch {
	case !known:
	case s.Credential.IsZero():
		s.Credential = present
	case present.IsZero():
		return document.Rejected
	case s.Credential.RevokedBy(present):
		return document.Deactivated
	}
	return ""
}

// denial returns why the watcher of a subscription may not watch any more, or "".
func (n *Notifier) denial(s *subscription) document.ContactEvent {
	if event := n.revocation(s); event != "" {
		return event
	}
	if n.cfg.Users != nil && !n.cfg.Users.MayWatch(s.Watcher, s.Topic) {
		return document.Rejected
	}
	return ""
}

// endIfRevoked has the last NOTIFY sent for a subscription whose credential is revoked.
func (n *Notifier) endIfRevoked(s *subscription) {
	if !s.terminated && n.revocation(s) != "" {
		s.Owed, s.retryAt = true, time.Time{}
		n.notify(s)
	}
}
