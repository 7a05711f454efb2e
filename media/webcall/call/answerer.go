package call

import (
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/ua"
	"bellwether/media/webcall/protocol"
)

// Whether a person has the call is decided here alone. The page, the list of missed calls and the
// webhook follow it, and the last party counts.

// Answerer is what the connected party is. Its values are stored.
type Answerer string

// The answerers.
const (
	Person  Answerer = "person"
	Mailbox Answerer = protocol.Mailbox
	Queue   Answerer = protocol.PBXQueue // also a menu, a transfer that rings, and a chat's party who has not written
)

// answererOf judges the answer of a leg.
func (c *Call) answererOf(l *leg) Answerer {
	switch {
	case cdr.IsMailbox(l.actor), c.fallback != nil && !c.Cluster && l.Agent == c.Voicemail && l.referral == nil:
		return Mailbox
	case l.actor == cdr.Attendant, c.TextOnly:
		return Queue
	case c.Cluster, l.accepted, l.Incoming, l.rang:
		return Person
	case c.env.AnswersFirst(l.Agent) && l.Party == ua.Party{}:
		return Queue
	case !l.progressed && l.Party != ua.Party{}: // this PBX names its parties, so it will name the member
		return Queue
	}
	return Person
}

// answererAfterChange judges a party whom the PBX has named inside the dialog.
func (c *Call) answererAfterChange(l *leg) Answerer {
	switch {
	case cdr.IsMailbox(l.actor):
		return Mailbox
	case l.actor == cdr.Attendant, c.TextOnly && c.Answerer != Person, l.peer() != l.Agent && c.env.AnswersFirst(l.peer()):
		return Queue
	}
	return Person
}

// answererNow is Answerer, but for a transfer in progress.
func (c *Call) answererNow() Answerer {
	if c.awaitsTarget() {
		return Queue
	}
	return c.Answerer
}

func (c *Call) setAnswerer(a Answerer) {
	if a == Person && c.Answerer != Person && c.detached && !c.TextOnly { // until the page returns
		c.confirmed, c.Unconfirmed = false, true
	}
	if c.Answerer = a; a == Person && c.Served.IsZero() {
		c.Served = c.env.Now()
	}
}

// notePerson follows a line of the connected party, or in a call a key.
func (c *Call) notePerson() {
	if c.Answerer == Queue {
		c.setAnswerer(Person)
		c.Unnamed = false
		c.save(nil)
		c.repeatOK()
	}
}

// repeatOK tells the page of a change of party, unless the first OK is still to come.
func (c *Call) repeatOK() {
	if c.State == Established || c.ack.Running() {
		c.sendOK()
	}
}

// endsWithPerson reports whether the visitor has had a person as the last party.
func (c *Call) endsWithPerson() bool {
	if c.Unnamed && !c.Replied && c.env.AnswersFirst(c.To) { // as another call has shown meanwhile
		return false
	}
	return c.Answerer == Person && !c.Unconfirmed && (!c.TextOnly || len(c.unseen()) == 0)
}
