package call

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// BouncePrefix begins the MESSAGE that tells a sender that a line has reached no visitor.
const BouncePrefix = "[Web chat] Not delivered: "

// Doubt is why a MESSAGE outside a dialog may be meant for another visitor. The zero value is none.
type Doubt struct {
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
}

// MessageOutside is Message, but bounces the first line after a doubt has arisen, and each copy of
// that line. The sender is told who will get the next.
func (c *Call) MessageOutside(r dialog.Request, d Doubt) {
	l, id := c.Leg, lineID(r)
	contentType, _ := dialog.Content(r.Message)
	switch {
	case l == nil, contentType != "text/plain", slices.ContainsFunc(c.Inbox, func(had line) bool { return had.ID == id }):
		c.Message(r)
	case id == l.Bounced:
		r.Reply(485)
	case d.Since.After(l.Doubted):
		l.Bounced, l.Doubted = id, d.Since
		c.bounce(r, d.Reason)
		c.save(func() { r.Reply(485) })
	default:
		c.Message(r)
	}
}

// bounce goes outside the dialog, whose other end need not be the sender.
func (c *Call) bounce(r dialog.Request, reason string) {
	l, to := c.Leg, c.Leg.peer()
	if from, _ := r.From(); ua.UserOf(from.URI) == ua.UserOf(l.Agent) {
		to = l.Agent
	}
	o := outgoing{Body: fmt.Sprintf("%s%s. Your messages go to %s, connected %v ago. Send it again only if it is for this visitor.",
		BouncePrefix, reason, quote(c.name()), c.env.Now().Sub(l.Since).Round(time.Second))}
	l.session.MessageTo(to, o.complete, func(dialog.Response) {})
}

// awaitsReply tells a visitor's question from a farewell.
func (c *Call) awaitsReply() bool {
	text := c.UnansweredText()
	return text != "" && !c.Replied || strings.ContainsAny(text, "?？؟")
}

// noteSource keeps the SSRC of a party whom the PBX has not named. A new one is the only sign of a
// transfer by such a PBX.
func (c *Call) noteSource() {
	l := c.Leg
	if l == nil || l.Party.URI != "" || c.TextOnly {
		return
	}
	c.poll.Start(c.env, settleTime, func() {
		if l.SSRC = c.media.PeerSSRC(); l.SSRC == 0 {
			c.noteSource()
		} else {
			c.save(nil)
		}
	})
}
