package call

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

const (
	maxOutbox      = 32       // chat lines and digits that wait for the agent's phone
	maxOutboxBytes = 64 << 10 // of them together
	lineRate       = 2        // a visitor's lines per second, after maxOutbox at once

	maxUnanswered      = 16 // lines that are repeated for a new party
	maxUnansweredBytes = 16 << 10

	defaultDigit = 100 * time.Millisecond
)

// outgoing is a MESSAGE or an INFO. They are sent one at a time, to keep their order
// (RFC 3428 §8). Its CBOR keys are stored.
type outgoing struct {
	Type protocol.Type `cbor:"1,keyasint,omitempty"` // Text or DTMF; "" for a line of the proxy
	Body string        `cbor:"2,keyasint"`
	Lang string        `cbor:"3,keyasint,omitempty"`

	ref uint32 // the seq of the page's message, until it was delivered once
}

func (o *outgoing) isDigit() bool { return o.Type == protocol.DTMF }

func (o *outgoing) complete(m *sipmsg.Message) {
	if o.Lang != "" {
		m.AddNamed("Content-Language", o.Lang)
	}
	if o.isDigit() {
		m.SetBody(dtmfType, []byte(o.Body))
	} else {
		m.SetBody("text/plain;charset=UTF-8", []byte(o.Body))
	}
}

func sizeOf(all []*outgoing) (n int) {
	for _, o := range all {
		n += len(o.Body) + len(o.Lang)
	}
	return n
}

func (c *Call) sendText(m protocol.Message) {
	text := visitorsLine(m.Text)
	if strings.TrimSpace(text) == "" {
		return
	}
	if c.typing == nil {
		c.typing = rate.NewLimiter(lineRate, maxOutbox)
	}
	if c.typing.AllowN(c.env.Now(), 1) {
		c.post(m, text)
	} else {
		c.sendError(m, 429, "a visitor may send %d chat messages a second", lineRate)
	}
}

func (c *Call) sendDTMF(m protocol.Message) {
	if !c.mayPress(m.Digit) {
		c.sendError(m, 403, "only digits are passed on, since the agent group lacks --all-keys")
		return
	}
	d := min(max(cmp.Or(time.Duration(m.MS)*time.Millisecond, defaultDigit), 40*time.Millisecond), 5*time.Second)
	if !c.media.SendDTMF(m.Digit, d) {
		c.post(m, fmt.Sprintf("Signal=%c\r\nDuration=%d\r\n", m.Digit, d.Milliseconds()))
	}
}

func (c *Call) post(m protocol.Message, body string) {
	if len(c.Outbox) >= maxOutbox || sizeOf(c.Outbox) >= maxOutboxBytes {
		c.sendError(m, 429, "%d messages wait for the agent's phone already", len(c.Outbox))
		return
	}
	o := &outgoing{Type: m.Type, Body: body, Lang: m.Lang, ref: m.Seq}
	c.Outbox = append(c.Outbox, o)
	c.save(nil)
	c.sendNext()
}

// dropDigits keeps the digits for one party from the next.
func (c *Call) dropDigits() { c.Outbox = slices.DeleteFunc(c.Outbox, (*outgoing).isDigit) }

// earlyLeg returns the leg whose early media the page hears, or nil.
func (c *Call) earlyLeg() *leg {
	if attempts := c.attempts(); c.progress == 183 && len(attempts) == 1 {
		return attempts[0]
	}
	return nil
}

// sendNext sends what may be sent now. Lines wait for the end of a transfer or a takeover.
func (c *Call) sendNext() {
	l, i := c.Leg, 0
	if c.State != Established || c.ringing() {
		l, i = c.earlyLeg(), slices.IndexFunc(c.Outbox, (*outgoing).isDigit)
	}
	if c.sending || c.settle.Running() || l == nil || l.restored || i < 0 || i == len(c.Outbox) {
		return
	}
	o, peer := c.Outbox[i], l.peer()
	outside := c.TextOnly && l.MayRing && !o.isDigit()
	done := func(r dialog.Response) {
		switch c.sending = false; {
		case o.Type == protocol.Text && (l != c.Leg || l.peer() != peer || c.ringing()): // it stays for the new party
		case outside && r.Status() >= 300: // it is tried inside
			l.MayRing = false
		default:
			c.sent(o, r.Status())
		}
		c.sendNext()
	}
	switch c.sending = true; {
	case o.isDigit():
		l.session.Send("INFO", o.complete, done)
	case outside:
		l.session.MessageTo(peer, o.complete, done)
	default:
		l.session.Message(peer, o.complete, func(r dialog.Response) {
			if r.Status() < 300 && r.CallID() == l.session.State().Dialog.CallID { // the dialog lives
				c.inactivity.idle = 0
			}
			done(r)
		})
	}
}

func (c *Call) sent(o *outgoing, status int) {
	c.Outbox = slices.DeleteFunc(c.Outbox, func(other *outgoing) bool { return other == o })
	if status >= 300 && o.Type != "" {
		c.sendError(protocol.Message{Seq: o.ref}, 502, "the %s was not delivered: %d %s", o.Type, status, sipmsg.ReasonPhrase(status))
	}
	if o.Type == protocol.Text {
		o.ref, c.Unanswered = 0, append(c.Unanswered, o)
		for len(c.Unanswered) > maxUnanswered || len(c.Unanswered) > 1 && sizeOf(c.Unanswered) > maxUnansweredBytes {
			c.Unanswered = slices.Delete(c.Unanswered, 0, 1)
		}
	}
	c.save(nil)
}
