package notifier

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// ErrMoved is the error of a Put for a subscriber whom another host has now.
var ErrMoved = errors.New("the subscriber has moved")

// Shared keeps records by subscriber, for hosts that hand single subscribers to each other without
// notice, as in a ring. Its methods do not block.
type Shared interface {
	// Get returns the records of a subscriber; none if another host has them now.
	Get(impi string) []ha.Record
	// Put stores a record, or without a Value deletes it. Get shows that at once. durable may be nil.
	Put(impi string, r ha.Record, durable func(error))
}

func (n *Notifier) put(impi string, r ha.Record, durable func(error)) {
	switch {
	case n.cfg.Shared != nil:
		n.cfg.Shared.Put(impi, r, durable)
	case r.Value == nil:
		n.cfg.Store.Delete(n.cfg.Group, r.Key, durable)
	default:
		n.cfg.Store.Share(n.cfg.Group, r.Key, r.Value, r.Expires, durable)
	}
}

// reload takes what other hosts have done to a subscriber's records. It passes over one that it
// cannot read. mu is held.
func (n *Notifier) reload(impi string) {
	if n.cfg.Shared == nil {
		return
	}
	stored := map[string][]byte{}
	for _, r := range n.cfg.Shared.Get(impi) {
		stored[r.Key] = r.Value
	}
	for _, s := range slices.Clone(n.owned[impi]) {
		if !bytes.Equal(s.stored, stored[s.key]) {
			n.forget(s)
		}
	}
	for key, value := range stored {
		if strings.HasPrefix(key, subscriptionPrefix) && n.subscriptions[key] == nil && n.loadSubscription(ha.Record{Key: key, Value: value}) == nil {
			n.startTicking()
		}
	}
	if key := lampPrefix + impi; !bytes.Equal(n.lampsOf(impi).stored, stored[key]) {
		n.lamps.Delete(impi)
		_ = n.loadLamps(ha.Record{Key: key, Value: stored[key]})
	}
}

// Reload must precede Subscribe and Refresh where the records are Shared.
func (n *Notifier) Reload(impi string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reload(impi)
}

// Import returns the record of a subscription that was stored in another form. refresh is a
// SUBSCRIBE of its dialog, and sent the number of its NOTIFYs. The Value is nil if it is too large.
func Import(refresh *sipmsg.Message, o Offer, sent uint32, expires time.Time) ha.Record {
	r := ha.Record{Key: keyOf(refresh), Expires: expires.Add(recordGrace)}
	if s := newSubscription(refresh, o); s != nil {
		s.Local, s.LocalTag, s.Version, s.Expires = "<"+s.Entity+">", refresh.ToTag(), sent, expires
		r.Value = encode(s)
	}
	return r
}
