package call

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// A call waits for a page that is away. The agent is told of that, and in the end of the lines that
// the page has not had.
const (
	// ResumeTimeout is how long a call waits for a page whose connection is lost.
	ResumeTimeout = 30 * time.Second
	// chatResumeTimeout replaces it for a chat alone, whose visitor may be in another app.
	chatResumeTimeout = 5 * time.Minute
	// leftTimeout is how long a call waits for a page that was closed, or has left the site.
	leftTimeout = 5 * time.Second
	// awayAfter exceeds a usual reload or failover, of which the agent is not told.
	awayAfter = 3 * time.Second

	maxQuotes = 5 // of lines that were not delivered
)

// isWidgetChat reports a chat alone of a client that states its page. Any other keeps the timeouts of a call.
func (c *Call) isWidgetChat() bool { return c.TextOnly && c.Page != "" }

// Heard says when the page's connection has last shown that it works. It precedes Lost, Left and Silent.
func (c *Call) Heard(at time.Time) { c.heard = at }

// Lost reports that the page's connection has ended.
func (c *Call) Lost() {
	if c.detached {
		return
	}
	timeout, notice := ResumeTimeout, c.mark()+" The visitor is offline. The call waits for 30 seconds."
	if c.isWidgetChat() {
		timeout, notice = chatResumeTimeout, "[Web chat] The visitor is offline. The chat and your messages wait for 5 minutes."
	}
	c.awaitResume(timeout, cdr.Network, "the page did not resume")
	if c.State != Ended {
		c.away.Start(c.env, awayAfter, func() { c.tellAway(true, notice) })
	}
}

// Left reports that the visitor has closed the page, or left the site. It may follow Lost.
func (c *Call) Left() {
	c.away.Stop()
	c.awaitResume(leftTimeout, cdr.Caller, "the visitor left the page")
}

// Silent reports that the page has sent nothing for too long. A chat waits for it, as after Lost.
func (c *Call) Silent() {
	if c.isWidgetChat() && c.resumable {
		c.Lost()
		return
	}
	c.detached = true
	c.hangUp(408, "the page was silent for too long")
}

func (c *Call) awaitResume(timeout time.Duration, by, reason string) {
	switch {
	case c.State == Ended:
	case !c.resumable:
		c.end(cdr.Network, 487, "the connection to the page was lost")
	default:
		c.detached = true
		c.media.PageLost()
		c.resume.Start(c.env, timeout, func() { c.end(by, 487, reason) })
	}
}

// returned follows a resume.
func (c *Call) returned() {
	c.detached, c.heard = false, time.Time{}
	c.resume.Stop()
	c.away.Stop()
	c.tellAway(false, c.mark()+" The visitor is back.")
}

// tellAway tells the agent of a change, unless the client is none that chats.
func (c *Call) tellAway(away bool, notice string) {
	if away == c.Away || c.Leg == nil || !c.chatting() {
		return
	}
	c.Away, c.Outbox = away, append(c.Outbox, &outgoing{Body: notice})
	c.save(nil)
	c.sendNext()
}

// unseen returns the agent's lines that the page has not had, as far as is known.
func (c *Call) unseen() []line {
	return slices.DeleteFunc(slices.Clone(c.Inbox), func(l line) bool {
		return !c.detached || !l.Sent.IsZero() && (c.heard.IsZero() || !l.Sent.After(c.heard))
	})
}

// reportUnseen tells each author which lines are lost with the page, and then ends the agent's dialog, if there is one.
func (c *Call) reportUnseen() {
	quotes := map[string][]string{}
	for _, l := range c.unseen() {
		author := cmp.Or(l.From, c.Callee)
		quotes[author] = append(quotes[author], quote(l.Text))
	}
	for _, author := range slices.Sorted(maps.Keys(quotes)) {
		lost := quotes[author]
		if len(lost) > maxQuotes {
			lost = append(lost[:maxQuotes], "and all later ones")
		}
		report := outgoing{Body: BouncePrefix + "the visitor has gone, and has not seen " + strings.Join(lost, ", ") + "."}
		if l := c.Leg; l != nil && l.peer() == author {
			c.leave().Message(author, report.complete, func(dialog.Response) { l.session.Hangup() })
		} else {
			ua.New(ua.Config{Account: c.account, Transport: c.env}).MessageTo(author, report.complete, nil)
		}
	}
	if c.Leg != nil {
		c.leave().Hangup()
	}
}
