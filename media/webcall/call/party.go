package call

import (
	"cmp"
	"net/netip"
	"slices"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// peer returns who is at the other end of a leg, which need not be who was dialled.
func (l *leg) peer() string { return cmp.Or(l.Connected, l.Agent) }

// noteCallerID tells an extension from a queue or a ring group. A PBX names the former, by its
// caller ID, as soon as it rings; a member of the latter only once it is chosen.
func (c *Call) noteCallerID(l *leg, status int) {
	switch p := l.session.Party(); {
	case c.Cluster: // which names whoever rings, by their own number
	case l.progressed:
		if p.URI != "" && !p.Same(l.CallerID) {
			l.CallerID = ua.Party{}
		}
	case status != 180 && status != 183:
	case ua.UserOf(c.env.AgentOf(p, l.Agent)) != ua.UserOf(p.URI): // not an agent's own number
		l.CallerID = p
	}
	l.progressed = true
}

// follow takes a leg's party from its session.
func (c *Call) follow(l *leg) {
	p := l.session.Party()
	l.Party, l.Connected, l.Name = p, "", ""
	if p.URI != "" && ua.UserOf(p.URI) != ua.UserOf(l.Agent) && !p.Same(l.CallerID) && (c.Answerer != Mailbox || l.session.Phase() == ua.Early) {
		l.Connected = cmp.Or(c.env.AgentOf(p, l.Agent), p.URI)
	}
	if !p.Private {
		l.Name = dialog.Name(cmp.Or(p.Name, ua.UserOf(l.peer())), 64)
	}
}

// identified handles a change of party inside a dialog, as when the PBX transfers the call.
func (c *Call) identified(l *leg, by *sipmsg.Message) {
	l.actor = cdr.AnsweredBy(by)
	peer, name, named, answerer := l.peer(), l.Name, l.Party.URI != "", c.Answerer
	if c.follow(l); l != c.Leg {
		return
	}
	if l.peer() != peer || !named && l.Party.URI != "" {
		c.Callee, l.Unsure, l.Since = l.peer(), false, c.env.Now()
		l.answeredFirst, c.Unnamed = l.answeredFirst || c.Unnamed, false
		c.newParty(named || l.rang || c.env.AgentOf(l.Party, l.Agent) != "") // a queue names its member at the answer
	}
	changed := l.peer() != peer || l.Name != name
	if answerer != Mailbox && (changed || !named && l.Party.URI != "") {
		c.setAnswerer(c.answererAfterChange(l))
	}
	if c.save(nil); changed || c.Answerer != answerer {
		c.repeatOK()
	}
}

// holds returns the agents whom a leg occupies. A queue is free once its member has answered.
func (l *leg) holds() []string {
	if l.session.Invite() != nil {
		return slices.Compact([]string{l.Agent, l.peer()})
	}
	return []string{l.peer()}
}

// senders returns the URIs from which the connected party may write.
func (l *leg) senders() []string {
	uris := []string{l.peer()}
	if l.Party.URI != "" {
		uris = append(uris, l.Party.URI)
	}
	return uris
}

// Match is how well the sender of a MESSAGE outside a dialog fits a call.
type Match int

// The matches, from the worst.
const (
	NoMatch  Match = iota
	Dialled        // the sender was called, and the answer named another number
	SameUser       // a PBX has several host names
	SameAOR
)

// Match compares a sender with the connected party. The MESSAGE must come from the host from
// which the dialog's messages come.
func (s Snapshot) Match(from string, source netip.Addr) Match {
	if source != s.Source {
		return NoMatch
	}
	match := matchURIs(from, s.senders...)
	if match == NoMatch && s.dialled != "" && matchURIs(from, s.dialled) != NoMatch {
		return Dialled
	}
	return match
}

func matchURIs(from string, uris ...string) (best Match) {
	sender, _ := sipmsg.ParseURI(from)
	for _, uri := range uris {
		if u, _ := sipmsg.ParseURI(uri); u.AOR() == sender.AOR() {
			return SameAOR
		} else if ua.UserOf(uri) == ua.UserOf(from) {
			best = SameUser
		}
	}
	return best
}
