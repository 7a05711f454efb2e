package notifier

import (
	"time"

	"bellwether/cscf/service/notifier/document"
)

// A local topic is state of the watcher's own user that the host has at hand, so no group is polled:
// the message summary, and outside a cluster every topic.

// After burst users with a NOTIFY, the next ones wait for burstPause. A restore lights all lamps at once.
const (
	burst      = 200
	burstPause = 100 * time.Millisecond
)

// Mailbox is what a host knows of the mailbox of an identity.
type Mailbox struct {
	document.Summary
	Exists  bool
	Unknown bool // its messages cannot be counted now
}

// Mailboxes is the source of message summaries. Its methods are safe for concurrent use, and do not block.
type Mailboxes interface {
	Mailbox(identity string) Mailbox
	// Phones returns the phones of a subscriber to which this host may send unsolicited NOTIFYs.
	Phones(impi string) []Phone
}

func (n *Notifier) local(t Topic) bool { return t.Event == SummaryEvent || n.cfg.Query == nil }

// current returns the state of a subscription's topic; false while that is awaited. mu is held.
func (n *Notifier) current(s *subscription, now time.Time) (r report, ok bool) {
	switch {
	case s.Topic.Event == SummaryEvent:
		box := n.cfg.Mailboxes.Mailbox(s.Topic.Identity)
		if box.Unknown { // a NOTIFY that must be sent has no body, and leaves the lamp as it is
			return r, (s.Owed || !now.Before(s.Expires)) && now.Sub(n.began) >= groupTimeout
		}
		return report{summary: box.Body(n.cfg.MessageAccount)}, true
	case n.local(s.Topic):
		r, _ = n.report(s.Topic, s.Watcher.IMPI, now)
		return r, true
	}
	if res := n.resources[s.Topic]; len(res.reports) >= len(n.pollers) {
		return merge(res.reports), true
	}
	return r, false
}

// Update says that a subscriber's mailbox, another local topic, or the credential may have changed.
func (n *Notifier) Update(impi string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.enqueue(impi)
}

// UpdateAll is Update for every subscriber with a subscription or a lit lamp.
func (n *Notifier) UpdateAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for impi := range n.owned {
		n.enqueue(impi)
	}
	for impi := range n.lamps.Range {
		n.enqueue(impi.(string))
	}
}

// enqueue is Update with mu held.
func (n *Notifier) enqueue(impi string) {
	if n.queued[impi] || impi == "" {
		return
	}
	n.queued[impi], n.queue = true, append(n.queue, impi)
	if !n.updating {
		n.updating = true
		go n.updateQueued()
	}
}

func (n *Notifier) updateQueued() {
	for notified := 0; notified < burst; {
		sent, ok := n.updateNext()
		if !ok {
			return
		}
		if sent {
			notified++
		}
	}
	n.cfg.After(burstPause, func() { go n.updateQueued() })
}

// updateNext sends the NOTIFYs that are due for the first queued subscriber; false if there is none.
func (n *Notifier) updateNext() (sent, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.queue) == 0 || n.ctx.Err() != nil {
		n.updating, n.queue, n.queued = false, nil, map[string]bool{}
		return false, false
	}
	impi := n.queue[0]
	n.queue = n.queue[1:]
	delete(n.queued, impi)
	if n.cfg.Shared != nil { // the records end with a removed subscriber, and reload forgets the subscriptions
		for _, s := range n.owned[impi] {
			n.endIfRevoked(s)
		}
	}
	n.reload(impi)
	for _, s := range n.owned[impi] {
		before := s.Version
		n.endIfRevoked(s)
		if n.local(s.Topic) {
			n.notify(s)
		}
		sent = sent || s.Version != before
	}
	return n.updateLamps(impi) || sent, true
}
