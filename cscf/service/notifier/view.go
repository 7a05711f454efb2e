package notifier

import (
	"slices"
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/sipmsg"
)

// view is what a watcher has been shown, so that a later document can terminate it.
type view struct {
	Registration Registration `cbor:"1,keyasint,omitempty"`
	Dialogs      []Dialog     `cbor:"2,keyasint,omitempty"`
}

func (r report) open() bool { return r.presumed || !r.Registered.IsZero() }

// fingerprint changes when the watchers of a merged report need a NOTIFY.
func (r report) fingerprint() string {
	if r.summary != nil {
		return digest(r.summary)
	}
	if !r.open() {
		return digest(r.Dialogs)
	}
	return digest(r.Registration, r.Published)
}

// render returns the next document of a subscription, and the reason with which that
// document terminates the subscription, if it does.
func (s *subscription) render(r report, now time.Time) (body []byte, reason string) {
	switch s.Topic.Event {
	case RegEvent:
		return s.reginfo(r, now)
	case SummaryEvent:
		return r.summary, ""
	case PresenceEvent:
		return document.PIDF(s.Entity, r.open(), document.Compose(r.Published)), ""
	default:
		return document.DialogInfo(s.Version, s.Entity, lampDialogs(s.Shown.Dialogs, r.Dialogs)), ""
	}
}

// lampDialogs lists terminated dialogs only for an idle user, and then at least one, so
// that a phone that looks at a single state element sets its lamp right.
func lampDialogs(shown, current []Dialog) []Dialog {
	if len(current) > 0 {
		return current
	}
	if len(shown) == 0 {
		shown = []Dialog{{ID: "idle"}}
	}
	var ended []Dialog
	for _, d := range shown {
		ended = append(ended, Dialog{ID: d.ID, Recipient: d.Recipient, State: document.Terminated})
	}
	return ended
}

// reginfo follows TS 24.229 §5.4.2.1.2: a registration for each identity of the set, and
// the end of the subscription with that of the last contact.
func (s *subscription) reginfo(r report, now time.Time) (body []byte, reason string) {
	shown, current := s.Shown.Registration, r.Registration
	var all []document.Registration
	for _, aor := range current.Identities {
		all = append(all, document.Registration{AOR: aor, Contacts: s.contacts(aor, r, now)})
	}
	for _, aor := range shown.Identities {
		if !slices.Contains(current.Identities, aor) {
			all = append(all, document.Registration{AOR: aor, Contacts: s.contacts(aor, r, now)})
		}
	}
	if len(all) == 0 {
		all = []document.Registration{{AOR: s.Topic.Identity}}
	}
	if len(current.Contacts) == 0 && len(shown.Contacts) > 0 {
		reason = "noresource"
		if event := r.endOf(shown.Contacts[0], now); event == r.Deregistration.Event {
			reason = string(event)
		}
	}
	return document.Reginfo(s.Version, all), reason
}

// contacts lists the active contacts of an identity, and those that have just ended.
func (s *subscription) contacts(aor string, r report, now time.Time) (out []document.Contact) {
	shown, current := s.Shown.Registration.contactsOf(aor), r.Registration.contactsOf(aor)
	add := func(c Contact, event document.ContactEvent) {
		out = append(out, document.Contact{
			Key: c.Key, URI: c.URI, Params: sipmsg.Params(c.Params), Event: event, Expires: c.Expires.Sub(now),
		})
	}
	for _, c := range current {
		switch i := slices.IndexFunc(shown, c.same); {
		case i >= 0 && c.Since.After(shown[i].Since):
			add(c, document.Refreshed)
		case aor == s.Topic.Identity:
			add(c, document.Registered)
		default:
			add(c, document.Created)
		}
	}
	for _, c := range shown {
		if !slices.ContainsFunc(current, c.same) {
			add(c, r.endOf(c, now))
		}
	}
	return out
}

// endOf returns why a contact is no longer bound to an identity.
func (r report) endOf(c Contact, now time.Time) document.ContactEvent {
	switch {
	case slices.ContainsFunc(r.Registration.Contacts, c.same): // the identity was barred or removed
		return document.Rejected
	case !r.Deregistration.At.Before(c.Since):
		return r.Deregistration.Event
	case !now.Before(c.Expires):
		return document.Expired
	}
	return document.Unregistered
}

func (c Contact) same(other Contact) bool { return c.Key == other.Key }

func (r Registration) contactsOf(aor string) []Contact {
	if !slices.Contains(r.Identities, aor) {
		return nil
	}
	return r.Contacts
}
