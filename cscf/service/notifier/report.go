package notifier

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier/document"
)

const (
	deregistrationPrefix = "deregistration/"
	// deregistrationLifetime is how long the cause of a de-registration is kept for NOTIFYs.
	deregistrationLifetime = time.Minute
	maxDialogs             = 8 // in a document
)

// Topic is what a subscription watches.
type Topic struct {
	Event    Event  `cbor:"1,keyasint"`
	Identity string `cbor:"2,keyasint"` // canonical
}

// Registration is the state of an implicit registration set.
type Registration struct {
	Identities []string  `cbor:"1,keyasint,omitempty"` // less the barred ones
	Contacts   []Contact `cbor:"2,keyasint,omitempty"`
}

// Contact is a registered phone.
type Contact struct {
	Key     string    `cbor:"1,keyasint"` // the same after a refresh
	URI     string    `cbor:"2,keyasint"`
	Params  string    `cbor:"3,keyasint,omitempty"`
	Since   time.Time `cbor:"4,keyasint"` // of the last REGISTER
	Expires time.Time `cbor:"5,keyasint"`
}

// Dialog is a call of a watched user.
type Dialog = document.Dialog

// deregistration is a de-registration by the network.
type deregistration struct {
	Event document.ContactEvent `cbor:"1,keyasint,omitempty"`
	At    time.Time             `cbor:"2,keyasint"`
}

// report is what one group knows of a topic.
type report struct {
	Topic          Topic               `cbor:"1,keyasint"`
	Registered     time.Time           `cbor:"2,keyasint"` // the last REGISTER; zero without contacts
	Registration   Registration        `cbor:"3,keyasint,omitempty"`
	Deregistration deregistration      `cbor:"4,keyasint"`
	Published      []document.Presence `cbor:"5,keyasint,omitempty"`
	Dialogs        []Dialog            `cbor:"6,keyasint,omitempty"`

	presumed bool   // the user is assigned to a group that does not answer
	summary  []byte // the body for message-summary
}

// Deregistering records why the network is about to remove the contacts of an identity.
func (n *Notifier) Deregistering(identity string, event document.ContactEvent) {
	now := time.Now()
	n.deregistrations.put(identity, deregistration{event, now}, now.Add(deregistrationLifetime), nil)
}

// report returns this group's part of a topic, and when that must be read again.
func (n *Notifier) report(t Topic, impi string, now time.Time) (r report, recheck time.Time) {
	r, recheck = report{Topic: t}, now.Add(recheckInterval)
	if t.Event == DialogEvent {
		r.Dialogs = forLamp(n.cfg.Users.Dialogs(impi, t.Identity))
		return r, recheck
	}
	reg := n.cfg.Users.Registration(t.Identity)
	for _, c := range reg.Contacts {
		if c.Since.After(r.Registered) {
			r.Registered = c.Since
		}
	}
	if t.Event == RegEvent {
		r.Registration, r.Deregistration = reg, n.deregistrations.get(t.Identity)
		return r, recheck
	}
	for _, p := range n.published(impi, now) {
		r.Published = append(r.Published, p.Presence)
		if p.Expires.Before(recheck) {
			recheck = p.Expires
		}
	}
	return r, recheck
}

// merge combines the reports of all groups. A user who has moved leaves contacts, calls and
// publications behind, so the group of the last REGISTER takes precedence.
func merge(reports map[state.GroupID]report) report {
	groups := slices.SortedFunc(maps.Keys(reports), func(a, b state.GroupID) int {
		return cmp.Or(reports[a].Registered.Compare(reports[b].Registered), cmp.Compare(a, b))
	})
	var out report
	for _, g := range groups {
		r := reports[g]
		out.Registered, out.Registration = r.Registered, r.Registration
		out.Dialogs, out.presumed = append(out.Dialogs, r.Dialogs...), out.presumed || r.presumed
		if len(r.Published) > 0 {
			out.Published = r.Published
		}
		if r.Deregistration.At.After(out.Deregistration.At) {
			out.Deregistration = r.Deregistration
		}
	}
	out.Dialogs = forLamp(out.Dialogs)
	return out
}

// forLamp limits dialogs and puts those that ring first, for phones that read only one.
func forLamp(dialogs []Dialog) []Dialog {
	rank := func(d Dialog) int {
		if d.Recipient && d.State == document.Early {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(dialogs, func(a, b Dialog) int { return rank(a) - rank(b) })
	return dialogs[:min(len(dialogs), maxDialogs)]
}
