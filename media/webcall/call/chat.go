package call

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

const (
	maxOutbox    = 32       // chat lines and digits that wait for the agent's phone
	maxLine      = 10 << 10 // bytes of an agent's line, which must fit a message when escaped
	defaultDigit = 100 * time.Millisecond
	dtmfType     = "application/dtmf-relay"
)

// outgoing is a MESSAGE or an INFO. They are sent one at a time, to keep their order
// (RFC 3428 §8).
type outgoing struct {
	method, contentType, body string
	cause                     protocol.Message
}

func (o outgoing) complete(m *sipmsg.Message) {
	if o.cause.Lang != "" {
		m.AddNamed("Content-Language", o.cause.Lang)
	}
	m.SetBody(o.contentType, []byte(o.body))
}

func (c *Call) sendText(m protocol.Message) {
	c.post(outgoing{"MESSAGE", "text/plain;charset=UTF-8", m.Text, m})
}

func (c *Call) sendDTMF(m protocol.Message) {
	d := min(max(cmp.Or(time.Duration(m.MS)*time.Millisecond, defaultDigit), 40*time.Millisecond), 5*time.Second)
	if !c.media.SendDTMF(m.Digit, d) {
		c.post(outgoing{"INFO", dtmfType, fmt.Sprintf("Signal=%c\r\nDuration=%d\r\n", m.Digit, d.Milliseconds()), m})
	}
}

func (c *Call) post(o outgoing) {
	if len(c.outbox) == maxOutbox {
		c.sendError(o.cause, 429, "%d messages wait for the agent's phone already", maxOutbox)
		return
	}
	if c.outbox = append(c.outbox, o); len(c.outbox) == 1 {
		c.sendNext()
	}
}

func (c *Call) sendNext() {
	l, o := c.Leg, c.outbox[0]
	l.session.Send(o.method, o.complete, func(r dialog.Response) {
		if l != c.Leg {
			return
		}
		if r.Status() >= 300 {
			c.sendError(o.cause, 502, "the %s was not delivered: %d %s", o.cause.Type, r.Status(), sipmsg.ReasonPhrase(r.Status()))
		}
		if c.outbox = c.outbox[1:]; len(c.outbox) > 0 {
			c.sendNext()
		}
	})
}

// receiveChat takes a MESSAGE or an INFO inside a dialog.
func (c *Call) receiveChat(l *leg, r dialog.Request) {
	switch {
	case l != c.Leg || r.FromTag() != l.Dialog.RemoteTag:
		r.Reply(480)
	case r.Method() == "INFO":
		c.receiveInfo(r)
	default:
		c.Message(r)
	}
}

// Message passes a MESSAGE of the agent, inside the dialog or not, to the page.
func (c *Call) Message(r dialog.Request) {
	switch contentType := dialog.ContentType(r.Message); {
	case contentType == "application/im-iscomposing+xml":
		r.Reply(200)
	case contentType != "text/plain":
		m := r.Response(415, "", "")
		m.AddNamed("Accept", "text/plain")
		r.Respond(m)
	case len(r.Body()) > maxLine:
		r.Reply(413)
	case c.detached || c.Leg == nil:
		r.Reply(480)
	default:
		c.env.Page(protocol.Message{Type: protocol.Text, ID: fmt.Sprint("a", c.env.Now().UnixNano()), Text: string(r.Body())})
		r.Reply(200)
	}
}

var dtmfRelay = regexp.MustCompile(`(?i)Signal\s*=\s*([0-9A-D*#])\s+(?:Duration\s*=\s*([0-9]{1,4}))?`)

func (c *Call) receiveInfo(r dialog.Request) {
	if signal := dtmfRelay.FindStringSubmatch(string(r.Body()) + "\n"); signal != nil && dialog.ContentType(r.Message) == dtmfType {
		ms, _ := strconv.Atoi(signal[2])
		c.env.Page(protocol.Message{Type: protocol.DTMF, Digit: strings.ToUpper(signal[1])[0], MS: uint16(ms)})
	}
	r.Reply(200)
}
