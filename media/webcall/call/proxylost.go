package call

import (
	"time"

	"bellwether/cscf/ua/dialog"
)

const (
	maxQuote = 60          // characters
	sameLoss = time.Second // the groups of one node are taken over within it
)

func quote(text string) string {
	short := dialog.Text(text, maxQuote)
	if short != dialog.Text(text, len(text)) {
		short += "..."
	}
	return `"` + short + `"`
}

// chatting reports whether the connected party may be writing, if only in reply to the introduction.
func (c *Call) chatting() bool {
	return (c.TextOnly || c.Replied || c.UnansweredText() != "" || c.Page != "") && c.Answerer != Mailbox
}

// ProxyLost reports when any proxy of the cluster last failed. A PBX may have accepted a line of the
// agent and sent it there, so the agent of a chat is told, once, which was the last to arrive.
func (c *Call) ProxyLost(at time.Time) {
	if c.Leg == nil || at.Before(c.Answer) || at.Sub(c.LastLoss) < sameLoss {
		return
	}
	if c.LastLoss = at; !c.chatting() {
		return
	}
	text := "No message of yours has arrived. If you wrote one, send it again."
	if c.LastLine != "" {
		text = "Your last message to arrive was " + c.LastLine + ". If you wrote more, send it again."
	}
	c.Outbox = append(c.Outbox, &outgoing{Body: "[Web chat] The connection was interrupted. " + text})
	c.save(nil)
	c.sendNext()
}
