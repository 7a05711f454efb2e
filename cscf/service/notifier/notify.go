package notifier

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const (
	// maxRetries is how often a NOTIFY that cannot be delivered is sent again, after 1, 2, 4 ... s.
	maxRetries = 8
	// maxBody leaves room for the headers in a message of sipmsg.MaxSize.
	maxBody = 56 << 10
)

func (n *Notifier) notifyAll(res *resource) {
	for _, duplicates := range res.subscriptions {
		for _, s := range duplicates {
			n.notify(s)
		}
	}
}

// notify sends a NOTIFY if one is due, once all groups have reported. mu is held.
func (n *Notifier) notify(s *subscription) {
	now := time.Now()
	if !n.serves(s) || s.busy > 0 || now.Before(s.retryAt) {
		return
	}
	r, ok := n.current(s, now)
	if !ok && !s.deactivated {
		return
	}
	if s.Topic.Event == RegEvent && r.presumed { // the contacts are unknown, not gone
		r.Registration = s.Shown.Registration
	}
	fingerprint := r.fingerprint()
	if !s.Owed && now.Before(s.Expires) && fingerprint == s.Fingerprint {
		return
	}
	r.Dialogs = n.visibleTo(s, r.Dialogs)
	body, reason := s.content(r, n.denial(s), now)
	if body == nil && !s.deactivated && s.Topic.Event == SummaryEvent && n.cfg.Mailboxes.Mailbox(s.Topic.Identity) == (Mailbox{}) {
		body = r.summary // the lamp of a removed subscriber goes out
	}
	shown := view{r.Registration, r.Dialogs}
	if s.Version++; s.Version == 1 { // a successor must know it even if the response is lost
		s.Shown = shown
	}
	s.Owed, s.Fingerprint, s.terminated = false, "", reason != ""
	s.busy++
	m := s.request(body, reason, now)
	n.persist(s, n.sendWhenStored(m, func(status int) { n.notified(s, status, fingerprint, shown) }))
}

// visibleTo returns dialogs without their callers, unless the watcher may know those. It does not modify dialogs.
func (n *Notifier) visibleTo(s *subscription, dialogs []Dialog) []Dialog {
	named := slices.ContainsFunc(dialogs, func(d Dialog) bool { return d.Remote != "" })
	if !named || n.cfg.SeesCallers(s.Watcher, s.Topic.Identity) {
		return dialogs
	}
	bare := make([]Dialog, len(dialogs))
	for i, d := range dialogs {
		bare[i] = Dialog{ID: d.ID, Recipient: d.Recipient, State: d.State}
	}
	return bare
}

// sendWhenStored returns the callback of a write, which sends a NOTIFY.
func (n *Notifier) sendWhenStored(m *sipmsg.Message, done func(status int)) func(error) {
	return func(stored error) {
		n.cfg.Do(m.CallID(), func(l *transaction.Layer, err error) {
			if err != nil || errors.Is(stored, ha.ErrNotServing) || errors.Is(stored, ErrMoved) {
				done(503)
				return
			}
			n.cfg.Send(l, m, done)
		})
	}
}

// content returns the body of the next NOTIFY, and its reason if that is the last one. denial is
// that of Notifier.denial.
func (s *subscription) content(r report, denial document.ContactEvent, now time.Time) (body []byte, reason string) {
	allowed := denial == ""
	if s.deactivated || !allowed && s.Topic.Event == SummaryEvent { // a phone that registers again needs its lamp
		return nil, "deactivated"
	}
	if !allowed && s.Topic.Event == RegEvent {
		body, _ = s.render(report{Deregistration: deregistration{denial, now}}, now)
		return body, string(denial)
	}
	if !allowed { // or each busy lamp would try the revoked password at once
		return nil, "rejected"
	}
	body, reason = s.render(r, now)
	switch {
	case len(body) > maxBody:
		return nil, "noresource"
	case reason == "" && !now.Before(s.Expires):
		return body, "timeout"
	}
	return body, reason
}

// request returns a NOTIFY (RFC 6665 §4.2.2).
func (s *subscription) request(body []byte, reason string, now time.Time) *sipmsg.Message {
	m := sipmsg.NewRequest("NOTIFY", s.Target)
	for _, route := range s.RecordRoute[min(1, s.OwnRoutes):] {
		m.Add(sipmsg.Route, route)
	}
	for _, route := range slices.Backward(s.RecordRoute[:s.OwnRoutes]) {
		m.Add(sipmsg.RecordRoute, route)
	}
	m.Add(sipmsg.From, s.Local+";tag="+s.LocalTag)
	m.Add(sipmsg.To, s.Remote)
	m.Add(sipmsg.CallID, s.CallID)
	m.Add(sipmsg.CSeq, fmt.Sprint(s.Version, " NOTIFY"))
	m.Add(sipmsg.Contact, s.Contact)
	m.Add(sipmsg.Event, s.Event)
	if reason == "" {
		m.AddNamed("Subscription-State", "active;expires="+seconds(s.Expires.Sub(now)))
	} else {
		m.AddNamed("Subscription-State", "terminated;reason="+reason)
	}
	if body != nil {
		m.SetBody(packages[s.Topic.Event].contentType, body)
	}
	return m
}

// notified takes the final status of a NOTIFY.
func (n *Notifier) notified(s *subscription, status int, fingerprint string, shown view) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s.busy--
	n.reload(s.Watcher.IMPI)
	switch {
	case !n.serves(s):
	case transient(status) && s.failures < maxRetries:
		s.Owed, s.retryAt = true, time.Now().Add(time.Second<<s.failures)
		s.failures++
	case s.terminated, transient(status), endsSubscription(status):
		n.remove(s)
		if s.Topic.Event == SummaryEvent && status >= 300 {
			n.owe(s.Watcher.IMPI, func(p Phone) bool { return p.holds(s) })
		}
	default:
		s.Fingerprint, s.Shown, s.failures = fingerprint, shown, 0
		n.persist(s, nil)
		n.notify(s)
	}
}

// transient reports whether a status can be due to a failover or a broken connection.
func transient(status int) bool {
	return status == 430 || status == 500 || status == 503 || status == 504
}

// endsSubscription is true for a timeout and for the statuses of RFC 6665 §4.2.2.
func endsSubscription(status int) bool {
	return status >= 480 && status <= 485 || slices.Contains([]int{404, 405, 408, 410, 416, 489, 501, 604}, status)
}
