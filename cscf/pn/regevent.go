package pn

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// A user's owner is the notifier of the user's registration state (RFC 3680). The
// subscriptions are records of the user, so the next owner goes on with them.

const (
	subscriptionPrefix = "subscription/" // a subscription
	maxSubscriptions   = 10              // of a user; one more ends the one that expires first
	maxSubscribeSize   = 2 << 10         // of a stored subscription, in bytes
)

// subscription is the notifier's side of a dialog. Its CBOR is stored.
type subscription struct {
	CallID     string `cbor:"1,keyasint"`
	Subscriber string `cbor:"2,keyasint"` // From of the SUBSCRIBE
	Notifier   string `cbor:"3,keyasint"` // To of its 200
	Target     string `cbor:"4,keyasint"`
	Route      string `cbor:"5,keyasint"` // to the subscriber's flow
	Event      string `cbor:"6,keyasint"`
	Version    uint32 `cbor:"7,keyasint"` // of the next NOTIFY
}

func subscribes(m *sipmsg.Message, event string) bool {
	name, _, _ := strings.Cut(top(m, sipmsg.Event), ";")
	return m.Method() == "SUBSCRIBE" && strings.EqualFold(strings.TrimSpace(name), event)
}

func (a account) subscriptions() []kv.Record {
	return slices.DeleteFunc(slices.Clone(a.records), func(r kv.Record) bool { return !strings.HasPrefix(r.Name, subscriptionPrefix) })
}

// subscribe answers an authenticated SUBSCRIBE to the event reg.
func (p *PN) subscribe(j *job, m *sipmsg.Message, a account) {
	name, all := recordName(subscriptionPrefix, m.CallID()+" "+m.FromTag()), a.subscriptions()
	var s subscription
	known := slices.IndexFunc(all, func(r kv.Record) bool { return r.Name == name })
	if known >= 0 {
		_ = decoding.Unmarshal(all[known].Value, &s)
	}
	to, _ := m.To()
	contact, err := sipmsg.ParseNameAddr(top(m, sipmsg.Contact))
	s.CallID, s.Subscriber, s.Target, s.Route, s.Event = m.CallID(), top(m, sipmsg.From), contact.URI, top(m, sipmsg.RecordRoute), top(m, sipmsg.Event)
	switch {
	case p.identity(to.URI) != a.aor:
		p.refuse(j, 403)
		return
	case known < 0 && m.ToTag() != "":
		p.refuse(j, 481)
		return
	case err != nil || len(s.CallID)+len(s.Subscriber)+len(s.Target)+len(s.Event)+len(top(m, sipmsg.To)) > maxSubscribeSize:
		p.refuse(j, 400)
		return
	}
	longest := p.rules().Max
	lifetime := min(registration.Lifetime(top(m, sipmsg.Expires), longest), longest)
	j.r.Reply(200, "", func(resp *sipmsg.Message) {
		s.Notifier = top(resp, sipmsg.To)
		resp.Add(sipmsg.RecordRoute, s.Route)
		resp.Add(sipmsg.Contact, "<"+a.aor+">")
		resp.Add(sipmsg.Expires, fmt.Sprint(int(lifetime.Seconds())))
	})
	changes := []chord.Record{p.notify(a, name, s, lifetime)}
	if known < 0 && len(all) >= maxSubscriptions {
		changes = append(changes, chord.Record{Name: slices.MinFunc(all, func(x, y kv.Record) int { return cmp.Compare(x.TTL, y.TTL) }).Name})
	}
	p.ring.Put(a.aor, changes, func(error) {}) // the refresh of a lost subscription gets 481
}

// notifyAll tells a user's subscriptions of the user's contacts.
func (p *PN) notifyAll(aor string) {
	records, _ := p.get(aor)
	a := readAccount(aor, records)
	for _, r := range a.subscriptions() {
		if s := (subscription{}); decoding.Unmarshal(r.Value, &s) == nil {
			p.ring.Put(aor, []chord.Record{p.notify(a, r.Name, s, r.TTL)}, func(error) {})
		}
	}
}

// notify sends the full state, and returns the subscription's record after that.
func (p *PN) notify(a account, name string, s subscription, lifetime time.Duration) chord.Record {
	m := sipmsg.NewRequest("NOTIFY", s.Target)
	m.Add(sipmsg.ViaHeader, fmt.Sprintf("SIP/2.0/TLS %s;branch=z9hG4bK%s", p.self, rand.Text()))
	m.Add(sipmsg.Route, s.Route)
	m.Add(sipmsg.From, s.Notifier)
	m.Add(sipmsg.To, s.Subscriber)
	m.Add(sipmsg.CallID, s.CallID)
	m.Add(sipmsg.CSeq, fmt.Sprint(s.Version+1, " NOTIFY"))
	m.Add(sipmsg.Contact, "<"+a.aor+">")
	m.Add(sipmsg.Event, s.Event)
	m.SetBody(document.ReginfoType, reginfo(a, s.Version, time.Now()))
	record := chord.Record{Name: name}
	if lifetime < time.Second {
		m.AddNamed("Subscription-State", "terminated;reason=timeout")
	} else {
		m.AddNamed("Subscription-State", fmt.Sprint("active;expires=", int(lifetime.Seconds())))
		s.Version++
		record.TTL = lifetime
		record.Value, _ = cbor.Marshal(s) // its types always encode
	}
	// As a request of a PN, the NOTIFY gets a client transaction like any other.
	if m, err := sipmsg.Parse(m.Bytes()); err == nil {
		p.post(func() { p.layer.Receive(m, p.peerOf(p.self)) })
	}
	return record
}

// reginfo returns a user's full registration state (RFC 3680 §5).
func reginfo(a account, version uint32, now time.Time) []byte {
	r := document.Registration{AOR: a.aor}
	for _, c := range registration.Normal(a.contacts) {
		r.Contacts = append(r.Contacts, document.Contact{Key: contactName(c), URI: c.URI, Event: document.Registered, Expires: c.Expires.Sub(now)})
	}
	return document.Reginfo(version, []document.Registration{r})
}
