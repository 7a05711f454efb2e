package notifier

import (
	"iter"
	"maps"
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

// Offers returns the subscriptions of subscribers to an event, by IMPI.
func (n *Notifier) Offers(event Event) map[string][]Offer {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[string][]Offer{}
	for impi, owned := range n.owned {
		for _, s := range owned {
			if s.Topic.Event == event && !s.deactivated && !s.terminated {
				all[impi] = append(all[impi], s.offer())
			}
		}
	}
	return all
}

// Deactivate ends the selected subscriptions of a subscriber. wait blocks until the phones have
// responded, or for its limit; it is nil if nothing was selected.
func (n *Notifier) Deactivate(impi string, selected func(Offer) bool) (wait func(limit time.Duration)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.deactivateAll(slices.Values(n.owned[impi]), selected)
}

// deactivateAll is called with mu held, and wait without it.
func (n *Notifier) deactivateAll(all iter.Seq[*subscription], selected func(Offer) bool) (wait func(limit time.Duration)) {
	var ending []*subscription
	for s := range all {
		if !s.deactivated && selected(s.offer()) {
			ending = append(ending, s)
			s.deactivated, s.Owed, s.retryAt = true, true, time.Time{}
			n.notify(s)
		}
	}
	if len(ending) == 0 {
		return nil
	}
	return func(limit time.Duration) {
		for began := time.Now(); len(ending) > 0 && time.Since(began) < limit; {
			time.Sleep(drainPause)
			n.mu.Lock()
			ending = slices.DeleteFunc(ending, func(s *subscription) bool { return !n.serves(s) })
			n.mu.Unlock()
		}
	}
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
	n.deactivateAll(maps.Values(n.subscriptions), n.cfg.Moved)
}

// Drain ends all selected subscriptions, and refuses new ones for a while. It blocks until the
// phones have responded, for two seconds at most.
func (n *Notifier) Drain(selected func(Offer) bool) {
	began := time.Now()
	n.mu.Lock()
	n.drained = func(o Offer) bool { return time.Since(began) < moveTimeout && selected(o) }
	wait := n.deactivateAll(maps.Values(n.subscriptions), selected)
	n.mu.Unlock()
	if wait != nil {
		wait(drainTimeout)
	}
}
