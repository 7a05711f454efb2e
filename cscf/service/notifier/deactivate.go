package notifier

import (
	"slices"
	"time"
)

// The route set of a dialog cannot change. So a subscription whose route is about to end is
// terminated with the reason "deactivated", at which a phone subscribes anew (RFC 6665 §4.1.3).

const (
	// moveTimeout is how long the move of a watcher may take, or the removal of a node.
	moveTimeout = 10 * time.Second
	// drainTimeout is how long Drain waits for the phones' responses.
	drainTimeout = 2 * time.Second
	drainPause   = 20 * time.Millisecond
)

func (s *subscription) offer() Offer {
	return Offer{Watcher: s.Watcher, Topic: s.Topic, Contact: s.Contact, RecordRoute: s.RecordRoute, OwnRoutes: s.OwnRoutes}
}

// Deactivate ends the selected subscriptions of a subscriber.
func (n *Notifier) Deactivate(impi string, selected func(Offer) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range n.owned[impi] {
		if selected(s.offer()) {
			n.deactivate(s)
		}
	}
}

// deactivate is called with mu held.
func (n *Notifier) deactivate(s *subscription) {
	s.deactivated, s.Owed, s.retryAt = true, true, time.Time{}
	n.notify(s)
}

// ExpectMoves has Config.Moved asked at each of the next ticks, and not only at each recheckInterval.
func (n *Notifier) ExpectMoves() { n.movesUntil.Store(new(time.Now().Add(moveTimeout))) }

// checkMoves is called by a tick, with mu held.
func (n *Notifier) checkMoves(now time.Time) {
	until := n.movesUntil.Load()
	if n.cfg.Moved == nil || (until == nil || now.After(*until)) && now.Sub(n.movesChecked) < recheckInterval {
		return
	}
	n.movesChecked = now
	for _, s := range n.subscriptions {
		if !s.deactivated && n.cfg.Moved(s.offer()) {
			n.deactivate(s)
		}
	}
}

// Drain ends all selected subscriptions, and refuses new ones for a while. It blocks until the
// phones have responded, for two seconds at most.
func (n *Notifier) Drain(selected func(Offer) bool) {
	var ending []*subscription
	began := time.Now()
	n.mu.Lock()
	n.drained = func(o Offer) bool { return time.Since(began) < moveTimeout && selected(o) }
	for _, s := range n.subscriptions {
		if !s.deactivated && selected(s.offer()) {
			ending = append(ending, s)
			n.deactivate(s)
		}
	}
	n.mu.Unlock()
	for len(ending) > 0 && time.Since(began) < drainTimeout {
		time.Sleep(drainPause)
		n.mu.Lock()
		ending = slices.DeleteFunc(ending, func(s *subscription) bool { return !n.serves(s) })
		n.mu.Unlock()
	}
}
