package pn

import (
	"errors"
	"strings"
	"time"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/ha/chord"
)

// subscription is one to the event reg as the first release with a ring stored it.
type subscription struct {
	CallID     string `cbor:"1,keyasint"`
	Subscriber string `cbor:"2,keyasint"` // From of the SUBSCRIBE
	Notifier   string `cbor:"3,keyasint"` // To of its 200
	Target     string `cbor:"4,keyasint"`
	Route      string `cbor:"5,keyasint"` // to the subscriber's flow
	Event      string `cbor:"6,keyasint"`
	Version    uint32 `cbor:"7,keyasint"` // of the next NOTIFY
}

func (s subscription) convert(aor string, ttl time.Duration) ha.Record {
	m := sipmsg.NewRequest("SUBSCRIBE", aor)
	m.Add(sipmsg.From, s.Subscriber)
	m.Add(sipmsg.To, s.Notifier)
	m.Add(sipmsg.CallID, s.CallID)
	m.Add(sipmsg.Contact, "<"+s.Target+">")
	m.Add(sipmsg.Event, s.Event)
	return notifier.Import(m, offerTo(aor, notifier.RegEvent, s.Route), s.Version, time.Now().Add(ttl))
}

// notifierRecords implements notifier.Shared.
type notifierRecords struct{ dir *directory.Directory }

// Get converts the subscriptions of the earlier form.
func (n notifierRecords) Get(aor string) (all []ha.Record) {
	records, _ := n.dir.Owned(aor)
	for _, r := range records {
		var s subscription
		if key, ok := strings.CutPrefix(r.Name, directory.NotifierPrefix); ok {
			all = append(all, ha.Record{Key: key, Value: r.Value})
		} else if strings.HasPrefix(r.Name, directory.SubscriptionPrefix) && peers.Decoding.Unmarshal(r.Value, &s) == nil {
			converted := s.convert(aor, r.TTL)
			n.dir.Write(aor, []chord.Record{ringRecord(converted), {Name: r.Name}}, func(error) {})
			all = append(all, converted)
		}
	}
	return all
}

func (n notifierRecords) Put(aor string, r ha.Record, durable func(error)) {
	n.dir.Write(aor, []chord.Record{ringRecord(r)}, func(err error) {
		if errors.Is(err, chord.ErrNotOwner) {
			err = notifier.ErrMoved
		}
		if durable != nil {
			durable(err)
		}
	})
}

func ringRecord(r ha.Record) chord.Record {
	if r.Value == nil {
		return chord.Record{Name: directory.NotifierPrefix + r.Key}
	}
	return chord.Record{Name: directory.NotifierPrefix + r.Key, Value: r.Value, TTL: max(time.Until(r.Expires), time.Second)}
}
