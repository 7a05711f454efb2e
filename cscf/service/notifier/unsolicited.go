package notifier

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// A phone without a subscription to message-summary gets NOTIFYs outside any dialog. No RFC has
// them, but phones that were set up for a PBX rely on them. What each phone shows is stored unless
// it is nothing, so a successor notifies just the phones that have missed a change.

const (
	lampPrefix = "mwi/"
	// subscribeWithin is how long a phone has after a REGISTER to subscribe.
	subscribeWithin = 2 * time.Second
	lampLifetime    = 400 * 24 * time.Hour // beyond that of any message
)

// Phone is a registered contact.
type Phone struct {
	registration.Contact
	Identity string // whose mailbox it shows
	// Sent reports whether a request with that Record-Route came from the phone.
	Sent func(recordRoute []string) bool
}

func (p Phone) key() string { return digest(p.Identity, p.URI)[:16] }

func (p Phone) holds(s *subscription) bool {
	return s.Topic.Event == SummaryEvent && (p.Sent(s.RecordRoute) || registration.SameURI(p.Target(), s.Target))
}

// lamp is the message-waiting indicator of a phone. The exported fields are stored.
type lamp struct {
	Phone  string           `cbor:"1,keyasint"`
	Shown  document.Summary `cbor:"2,keyasint"`
	Unsure bool             `cbor:"3,keyasint,omitempty"` // the phone has not confirmed Shown

	owed, busy bool
	failures   int
	retryAt    time.Time
}

func (l *lamp) dark() bool { return l.Shown.Empty() && !l.Unsure }

// lamps are those of a subscriber. Notifier.mu guards them.
type lamps struct {
	all    []*lamp
	stored []byte
}

func (n *Notifier) lampsOf(impi string) *lamps {
	if ls, ok := n.lamps.Load(impi); ok {
		return ls.(*lamps)
	}
	return new(lamps)
}

func (ls *lamps) of(p Phone) *lamp {
	key := p.key()
	i := slices.IndexFunc(ls.all, func(l *lamp) bool { return l.Phone == key })
	if i < 0 {
		i, ls.all = len(ls.all), append(ls.all, &lamp{Phone: key})
	}
	return ls.all[i]
}

func (n *Notifier) loadLamps(r ha.Record) error {
	ls := &lamps{stored: r.Value}
	if err := decoding.Unmarshal(r.Value, &ls.all); err != nil {
		return fmt.Errorf("decode message-waiting indicators: %w", err)
	}
	ls.all = slices.DeleteFunc(ls.all, func(l *lamp) bool { return l == nil })
	n.lamps.Store(strings.TrimPrefix(r.Key, lampPrefix), ls)
	return nil
}

// Registered has the phone of an accepted REGISTER told its summary, unless it subscribes. It takes
// no lock of the Notifier.
func (n *Notifier) Registered(impi, callID string, hasMailbox bool) {
	if _, lit := n.lamps.Load(impi); !lit && !hasMailbox {
		return
	}
	user, id := strings.Clone(impi), strings.Clone(callID)
	n.cfg.After(subscribeWithin, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.reload(user)
		for _, s := range n.owned[user] {
			s.retryAt = time.Time{} // the phone may be reachable again
		}
		n.owe(user, func(p Phone) bool { return p.CallID == id })
	})
}

// owe has some phones of a subscriber notified even without a change. mu is held, as below.
func (n *Notifier) owe(impi string, selected func(Phone) bool) {
	ls := n.lampsOf(impi)
	for _, p := range n.cfg.Mailboxes.Phones(impi) {
		if selected(p) {
			l := ls.of(p)
			l.owed, l.failures, l.retryAt = true, 0, time.Time{}
			n.lamps.Store(impi, ls)
		}
	}
	n.enqueue(impi)
}

// updateLamps sends a subscriber's unsolicited NOTIFYs that are due, and reports whether there is one.
func (n *Notifier) updateLamps(impi string) bool {
	ls, phones := n.lampsOf(impi), n.cfg.Mailboxes.Phones(impi)
	if len(phones) == 0 && ls.stored != nil { // they keep their lamps while they are away
		return false
	}
	var kept []*lamp
	var sends []func(error)
	for _, p := range phones {
		l := ls.of(p)
		if m := n.updateLamp(impi, p, l); m != nil {
			sends = append(sends, n.sendWhenStored(m, func(status int) { n.lampNotified(impi, l, status) }))
		}
		if !l.dark() || l.owed || l.busy {
			kept = append(kept, l)
		}
	}
	if ls.all = kept; len(kept) > 0 {
		n.lamps.Store(impi, ls)
	} else {
		n.lamps.Delete(impi)
	}
	n.persistLamps(impi, ls, func(err error) {
		for _, send := range sends {
			send(err)
		}
	})
	return len(sends) > 0
}

// updateLamp returns the NOTIFY that a phone needs now, or nil.
func (n *Notifier) updateLamp(impi string, p Phone, l *lamp) *sipmsg.Message {
	box := n.cfg.Mailboxes.Mailbox(p.Identity)
	differs := l.Unsure || l.Shown != box.Summary
	switch age := time.Since(p.Since); {
	case box.Unknown, l.busy, time.Now().Before(l.retryAt):
	case !differs && (!l.owed || !box.Exists), slices.ContainsFunc(n.owned[impi], p.holds):
		*l = lamp{Phone: l.Phone, Shown: box.Summary}
	case !l.owed && age.Abs() < subscribeWithin:
		n.cfg.After(2*subscribeWithin, func() { n.Update(impi) }) // a predecessor may have had the REGISTER
	default:
		l.Shown, l.Unsure, l.owed, l.busy = box.Summary, differs, false, true
		return unsolicited(p, box.Body(n.cfg.MessageAccount))
	}
	return nil
}

func (n *Notifier) persistLamps(impi string, ls *lamps, durable func(error)) {
	var raw []byte
	if lit := slices.DeleteFunc(slices.Clone(ls.all), (*lamp).dark); len(lit) > 0 {
		slices.SortFunc(lit, func(a, b *lamp) int { return strings.Compare(a.Phone, b.Phone) })
		raw = encode(lit)
	}
	if bytes.Equal(raw, ls.stored) {
		durable(nil)
		return
	}
	ls.stored = raw
	n.put(impi, ha.Record{Key: lampPrefix + impi, Value: raw, Expires: time.Now().Add(lampLifetime)}, durable)
}

// lampNotified takes the final status of an unsolicited NOTIFY, and mu. One that the phone itself
// refuses is not repeated.
func (n *Notifier) lampNotified(impi string, l *lamp, status int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l.busy = false
	switch undelivered := transient(status) || status == 408 || status == 480; {
	case !undelivered || l.dark():
		l.Unsure, l.failures = false, 0
		n.enqueue(impi)
	case l.failures < maxRetries:
		pause := time.Second << l.failures
		l.Unsure, l.failures, l.retryAt = true, l.failures+1, time.Now().Add(pause/2)
		n.cfg.After(pause, func() { n.Update(impi) })
	}
}

func unsolicited(p Phone, body []byte) *sipmsg.Message {
	m := sipmsg.NewRequest("NOTIFY", p.Target())
	for _, route := range p.Path {
		m.Add(sipmsg.Route, route)
	}
	m.Add(sipmsg.From, "<"+p.Identity+">;tag="+rand.Text())
	m.Add(sipmsg.To, "<"+p.Identity+">")
	m.Add(sipmsg.CallID, rand.Text())
	m.Add(sipmsg.CSeq, "1 NOTIFY")
	m.Add(sipmsg.Contact, "<"+p.Identity+">")
	m.Add(sipmsg.Event, string(SummaryEvent))
	m.AddNamed("Subscription-State", "active")
	m.SetBody(document.SummaryType, body)
	return m
}
