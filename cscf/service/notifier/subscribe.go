package notifier

import (
	"crypto/rand"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Offer is the host's part of a subscription that it has authorised.
type Offer struct {
	Watcher     Watcher
	Topic       Topic
	Contact     string   // header value
	RecordRoute []string // the host's entry, then those of the SUBSCRIBE
	// OwnRoutes is how many of those entries a NOTIFY is sent with. A NOTIFY may
	// create the dialog (RFC 6665 §4.4.1), and the cluster's proxies do not record-route it.
	// It is 0 for a host without an entry of its own.
	OwnRoutes int
}

func keyOf(m *sipmsg.Message) string {
	return subscriptionPrefix + digest(m.CallID(), m.FromTag(), eventHeader(m))
}

// targetOf returns the remote target of a request; "" if it has none.
func targetOf(m *sipmsg.Message) string {
	contact, _ := sipmsg.ParseNameAddr(header(m, sipmsg.Contact))
	u, err := sipmsg.ParseURI(contact.URI)
	if err != nil || u.Scheme != "sip" && u.Scheme != "sips" || len(contact.URI) > maxDialogSize/3 {
		return ""
	}
	return strings.Clone(strings.TrimSuffix(contact.URI, "?"+u.Headers))
}

// newSubscription returns nil for a SUBSCRIBE whose headers are too large.
func newSubscription(m *sipmsg.Message, o Offer) *subscription {
	to, _ := m.To()
	cseq, _ := m.CSeq()
	raw := encode(subscription{
		Watcher: o.Watcher, Topic: o.Topic, Contact: o.Contact, RecordRoute: o.RecordRoute, OwnRoutes: o.OwnRoutes,
		Entity: to.URI, Event: eventHeader(m), CallID: m.CallID(), RemoteCSeq: cseq, Target: targetOf(m),
		Local: header(m, sipmsg.To), LocalTag: rand.Text(), Remote: header(m, sipmsg.From),
	})
	s := &subscription{key: keyOf(m)} // decoded, so that it shares no memory with the message
	if len(raw) > maxDialogSize || decoding.Unmarshal(raw, s) != nil {
		return nil
	}
	return s
}

// Subscribe answers an initial SUBSCRIBE (RFC 6665 §4.2.1.1).
func (n *Notifier) Subscribe(r *transaction.Request, o Offer) {
	lifetime, ok := n.grant(r)
	if !ok {
		return
	}
	switch s, contentType := newSubscription(r.Message, o), packages[o.Topic.Event].contentType; {
	case !accepts(r.Message, contentType):
		refuse(r, 406, "Accept", contentType)
	case s == nil:
		r.Reply(513, "", nil)
	case s.Target == "":
		r.Reply(400, "Malformed Contact", nil)
	default:
		if status := n.admit(r, s, lifetime); status == 500 {
			refuse(r, status, "Retry-After", "30")
		} else if status != 0 {
			r.Reply(status, "", nil)
		}
	}
}

// admit accepts a new subscription, or returns the status of its refusal.
func (n *Notifier) admit(r *transaction.Request, s *subscription, lifetime time.Duration) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch old := n.subscriptions[s.key]; {
	case old == nil:
	case old.Watcher != s.Watcher:
		return 482
	case old.RemoteCSeq == s.RemoteCSeq && old.Topic == s.Topic && !old.terminated: // retransmitted after a failover
		n.accept(r, old, lifetime)
		return 0
	default:
		n.remove(old)
	}
	if n.drained(s.offer()) || !n.makeRoom(s) {
		return 500
	}
	if n.cfg.Credential != nil {
		s.Credential, _ = n.cfg.Credential(s.Watcher)
	}
	n.add(s)
	n.startTicking()
	if n.cfg.Moved != nil && n.cfg.Moved(s.offer()) { // or our copy of the cluster state lags
		n.ExpectMoves()
	}
	n.accept(r, s, lifetime)
	return 0
}

// Refresh answers a SUBSCRIBE inside a dialog (RFC 6665 §4.2.1.2). isSender reports whether a
// watcher sent the request. Refresh reports whether it answered 403.
func (n *Notifier) Refresh(r *transaction.Request, isSender func(Watcher) bool) (forbidden bool) {
	lifetime, ok := n.grant(r)
	if !ok {
		return false
	}
	status := n.renew(r, lifetime, isSender)
	if status != 0 {
		r.Reply(status, "", nil)
	}
	return status == 403
}

// Reroute gives a watcher's subscription the route of a refresh, at a host without an entry of its own.
func (n *Notifier) Reroute(refresh *sipmsg.Message, o Offer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if s, next := n.subscriptions[keyOf(refresh)], newSubscription(refresh, o); s != nil && next != nil && s.Watcher == o.Watcher {
		s.RecordRoute = next.RecordRoute
	}
}

// renew accepts a refresh, or returns the status of its refusal.
func (n *Notifier) renew(r *transaction.Request, lifetime time.Duration, isSender func(Watcher) bool) int {
	m := r.Message
	cseq, _ := m.CSeq()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.subscriptions[keyOf(m)]
	switch {
	case s == nil || s.terminated || !strings.EqualFold(s.LocalTag, m.ToTag()):
		return 481
	case !isSender(s.Watcher), lifetime > 0 && n.denial(s) != "":
		return 403
	case cseq < s.RemoteCSeq: // RFC 3261 §12.2.2
		return 500
	}
	s.RemoteCSeq = cseq
	if target := targetOf(m); target != "" {
		s.Target = target
	}
	n.accept(r, s, lifetime)
	return 0
}

// accept stores a subscription, answers its SUBSCRIBE, and then notifies. mu is held.
func (n *Notifier) accept(r *transaction.Request, s *subscription, lifetime time.Duration) {
	s.Expires, s.Owed, s.retryAt = time.Now().Add(lifetime), true, time.Time{}
	s.busy++
	initial, routes := r.Message.ToTag() == "", s.RecordRoute
	n.persist(s, replyWhenStored(r, func(resp *sipmsg.Message) {
		if initial {
			resp.Set(sipmsg.To, s.Local+";tag="+s.LocalTag)
			for _, route := range routes {
				resp.Add(sipmsg.RecordRoute, route)
			}
		}
		resp.Set(sipmsg.Contact, s.Contact)
		resp.Set(sipmsg.Expires, seconds(lifetime))
	}, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		s.busy--
		n.notify(s)
	}))
}
