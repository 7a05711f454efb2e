package call

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

const (
	maxLine       = 10 << 10 // bytes of an agent's line, which must fit a message when escaped
	maxInbox      = 64       // an agent's lines that are kept
	maxInboxBytes = 64 << 10 // of them together
	// keepLines exceeds the time in which a dead connection is noticed and the page resumes.
	keepLines = chatResumeTimeout + 2*time.Minute
)

// line is a chat message of the agent. Its CBOR keys are stored.
type line struct {
	ID   string    `cbor:"1,keyasint"` // the same for each copy of the MESSAGE
	Text string    `cbor:"2,keyasint"`
	Sent time.Time `cbor:"3,keyasint,omitzero"`  // to a page, for the first time
	From string    `cbor:"4,keyasint,omitempty"` // the party who has written it
}

func lineID(r dialog.Request) string {
	cseq, _ := r.CSeq()
	return fmt.Sprintf("a%.9x", sha256.Sum256(fmt.Appendln(nil, r.CallID(), r.FromTag(), cseq)))
}

// Message passes a MESSAGE of the agent, inside the dialog or not, to the page. It is accepted
// once the standby has it too.
func (c *Call) Message(r dialog.Request) {
	switch contentType, body := dialog.Content(r.Message); {
	case contentType == "application/im-iscomposing+xml", contentType == "message/imdn+xml":
		r.Reply(200)
	case contentType != "text/plain":
		m := r.Response(415, "", "")
		m.AddNamed("Accept", "text/plain, message/cpim")
		r.Respond(m)
	case len(body) > maxLine:
		r.Reply(413)
	case c.Leg == nil || !c.keep(line{ID: lineID(r), Text: strings.ToValidUTF8(string(body), "\uFFFD"), From: c.Leg.peer()}):
		r.Reply(480)
	default:
		if !c.detached { // else the visitor's lines stay for the list of missed calls
			c.Unanswered = nil
		}
		c.Replied, c.Leg.MayRing = true, false
		c.notePerson()
		c.deliver(false)
		c.save(func() { r.Reply(200) })
	}
}

// keep adds a line to the inbox, and reports false if that is full of lines that no page has had.
func (c *Call) keep(next line) bool {
	size := len(next.Text)
	for _, l := range c.Inbox {
		if size += len(l.Text); l.ID == next.ID {
			return true
		}
	}
	full := func() bool { return len(c.Inbox) >= maxInbox || size > maxInboxBytes }
	for len(c.Inbox) > 0 && !c.Inbox[0].Sent.IsZero() && (full() || c.env.Now().Sub(c.Inbox[0].Sent) > keepLines) {
		size -= len(c.Inbox[0].Text)
		c.Inbox = slices.Delete(c.Inbox, 0, 1)
	}
	if full() {
		return false
	}
	c.Inbox, c.LastLine = append(c.Inbox, next), quote(next.Text)
	return true
}

// deliver sends the page the lines that no page has had, or all.
func (c *Call) deliver(all bool) {
	for i := range c.Inbox {
		l := &c.Inbox[i]
		if c.detached || !all && !l.Sent.IsZero() {
			continue
		}
		if c.env.Page(protocol.Message{Type: protocol.Text, ID: l.ID, Text: l.Text}); l.Sent.IsZero() {
			l.Sent = c.env.Now()
		}
	}
}

// redeliver follows a resume. Text has no acknowledgement, so the last connection may have lost
// lines. Only a client that states its page is known to drop a line that it has had.
func (c *Call) redeliver() {
	if n := len(c.Inbox); n > 0 {
		if c.Inbox[n-1].Sent.IsZero() {
			c.Unanswered = nil
		}
		c.deliver(c.Page != "")
		c.save(nil)
	}
}

// deliverLast ends a call whose agent wrote and hung up while the page was away.
func (c *Call) deliverLast() {
	c.env.Page(protocol.Message{Type: protocol.OK})
	c.redeliver()
	c.env.Page(protocol.Message{Type: protocol.EndCall, Code: 200})
	c.end(cdr.Callee, 200, "")
}
