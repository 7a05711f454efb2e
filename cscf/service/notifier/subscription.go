package notifier

import (
	"fmt"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
)

const (
	subscriptionPrefix = "subscription/"

	maxSubscriptions = 100000  // of a group
	maxOwned         = 2000    // of a subscriber
	maxDuplicates    = 16      // of a watcher to one topic; one more replaces the one that expires first
	maxDialogSize    = 3 << 10 // bytes of a subscription's headers

	// recordGrace is how long a record outlives its subscription, for the last NOTIFY.
	recordGrace = time.Minute
)

// Watcher is the authenticated sender of a SUBSCRIBE.
type Watcher struct {
	IMPI     string `cbor:"1,keyasint,omitempty"` // "": a trusted peer
	Identity string `cbor:"2,keyasint,omitempty"`
}

// subscription is the notifier's side of a dialog. The exported fields are its record.
// Notifier.mu guards it.
type subscription struct {
	Watcher     Watcher   `cbor:"1,keyasint"`
	Topic       Topic     `cbor:"2,keyasint"`
	Entity      string    `cbor:"3,keyasint"` // the watched user, as the watcher wrote it
	Event       string    `cbor:"4,keyasint"` // the header
	CallID      string    `cbor:"5,keyasint"`
	Local       string    `cbor:"6,keyasint"` // To of the SUBSCRIBE, without a tag
	LocalTag    string    `cbor:"7,keyasint"`
	Remote      string    `cbor:"8,keyasint"` // From of the SUBSCRIBE
	Target      string    `cbor:"9,keyasint"`
	Contact     string    `cbor:"10,keyasint"`
	RecordRoute []string  `cbor:"11,keyasint"` // of the 200: the S-CSCF's entry, then the route set
	OwnRoutes   int       `cbor:"12,keyasint"` // see Offer
	RemoteCSeq  uint32    `cbor:"13,keyasint"`
	Expires     time.Time `cbor:"14,keyasint"`

	Version     uint32 `cbor:"15,keyasint"`           // of the next document; the CSeq of the last NOTIFY
	Owed        bool   `cbor:"16,keyasint,omitempty"` // a NOTIFY is due even without a change
	Fingerprint string `cbor:"17,keyasint,omitempty"` // of the state that the watcher has; "" during a NOTIFY
	Shown       view   `cbor:"18,keyasint"`

	Credential state.Credential `cbor:"19,keyasint,omitzero"` // of the watcher, when it subscribed

	key         string
	stored      []byte // the record
	deactivated bool   // the next NOTIFY is the last
	rejected    bool   // see Reject
	busy        int    // transactions in progress, which the next NOTIFY waits for
	terminated  bool   // the last NOTIFY was sent
	failures    int    // of NOTIFYs in a row
	retryAt     time.Time
}

// The methods below are called with mu held.

func (n *Notifier) loadSubscription(r ha.Record) error {
	s := &subscription{key: r.Key, stored: r.Value}
	if err := decoding.Unmarshal(r.Value, s); err != nil {
		return fmt.Errorf("decode subscription: %w", err)
	}
	if _, ok := packages[s.Topic.Event]; !ok || s.OwnRoutes < 0 || s.OwnRoutes > len(s.RecordRoute) {
		return fmt.Errorf("decode subscription: unknown event %q, or no route", s.Topic.Event)
	}
	if !r.Expires.IsZero() { // it is by this node's clock
		s.Expires = r.Expires.Add(-recordGrace)
	}
	n.add(s)
	return nil
}

// makeRoom reports whether a subscription may be added. A phone that restarts abandons its
// subscriptions, so a watcher's duplicates give way.
func (n *Notifier) makeRoom(s *subscription) bool {
	var duplicates []*subscription
	if res := n.resources[s.Topic]; res != nil {
		duplicates = res.subscriptions[s.Watcher]
	}
	full := func() bool {
		return len(n.subscriptions) >= maxSubscriptions || len(n.owned[s.Watcher.IMPI]) >= maxOwned
	}
	if len(duplicates) >= maxDuplicates || len(duplicates) > 0 && full() {
		n.remove(slices.MinFunc(duplicates, func(a, b *subscription) int { return a.Expires.Compare(b.Expires) }))
	}
	return !full()
}

func (n *Notifier) add(s *subscription) {
	n.subscriptions[s.key] = s
	if impi := s.Watcher.IMPI; impi != "" {
		n.owned[impi] = append(n.owned[impi], s)
	}
	if n.resources[s.Topic] == nil {
		n.resources[s.Topic] = &resource{subscriptions: map[Watcher][]*subscription{}, reports: map[state.GroupID]report{}}
		n.announce(s.Topic, true)
	}
	res := n.resources[s.Topic]
	res.subscriptions[s.Watcher] = append(res.subscriptions[s.Watcher], s)
}

func (n *Notifier) remove(s *subscription) {
	n.forget(s)
	n.put(s.Watcher.IMPI, ha.Record{Key: s.key}, nil)
}

// forget is remove that leaves the record.
func (n *Notifier) forget(s *subscription) {
	delete(n.subscriptions, s.key)
	deleteFrom(n.owned, s.Watcher.IMPI, s)
	res := n.resources[s.Topic]
	if deleteFrom(res.subscriptions, s.Watcher, s); len(res.subscriptions) == 0 {
		delete(n.resources, s.Topic)
		n.announce(s.Topic, false)
	}
}

func (n *Notifier) persist(s *subscription, durable func(error)) {
	s.stored = encode(s)
	n.put(s.Watcher.IMPI, ha.Record{Key: s.key, Value: s.stored, Expires: s.Expires.Add(recordGrace)}, durable)
}

// serves reports whether a subscription is still this Notifier's.
func (n *Notifier) serves(s *subscription) bool {
	return n.subscriptions[s.key] == s && n.ctx.Err() == nil
}

// deleteFrom removes a value from the list of a key, and the key with its last value.
func deleteFrom[K, V comparable](lists map[K][]V, key K, value V) {
	if lists[key] = slices.DeleteFunc(lists[key], func(v V) bool { return v == value }); len(lists[key]) == 0 {
		delete(lists, key)
	}
}
