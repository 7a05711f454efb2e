package sms

import (
	"cmp"
	"mime"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	// partsTimeout is how long after its latest part an incomplete text is kept from a softphone.
	partsTimeout = 5 * time.Minute
	missingPart  = "[…]"
	dateFormat   = "Mon, 02 Jan 2006 15:04:05 GMT"
)

// Converts reports whether a request is a MESSAGE with plain text that can become an SMS.
func (c *Centre) Converts(m *sipmsg.Message) bool {
	if m.Method() != "MESSAGE" || len(m.Body()) == 0 {
		return false
	}
	value, _ := m.Value(sipmsg.ContentType)
	kind, _, _ := mime.ParseMediaType(value)
	return kind == "text/plain" && utf8.Valid(m.Body()) && !slices.Contains(m.Body(), 0) // UTF-16 may look valid
}

// Mobile is that of Directory.
func (c *Centre) Mobile(uri string) (Recipient, bool) { return c.directory().Mobile(uri) }

// Convert stores and answers a request that Converts. identity is the asserted one, or "".
func (c *Centre) Convert(r *transaction.Request, identity string, to Recipient) {
	const anonymous = "sip:anonymous@anonymous.invalid"
	dir, m := c.directory(), r.Message
	number, _ := m.CSeq()
	e := Envelope{From: dir.Sender(cmp.Or(identity, anonymous)), To: to, At: time.Now(), key: repeatKey(identity, to.Queue, m.CallID(), m.FromTag(), number)}
	if service.Anonymous(m) {
		e.From.URI, e.From.Address = anonymous, "anonymous"
	}
	change := e.Text(dir.State, string(m.Body()))
	if change == nil {
		c.cfg.Count("sms_too_long")
		r.Reply(413, "", nil)
		return
	}
	c.commit(r, change, func(_ time.Time, err error) {
		switch {
		case err == nil:
			r.Reply(202, "", nil)
		case c.refusal(err) == pdu.TemporaryFailure:
			r.Reply(500, "Text Could Not Be Stored", nil)
		default:
			r.Reply(486, "Too Many Texts Waiting", nil)
		}
	})
}

// assembly is a text whose parts are being collected.
type assembly struct {
	messages []*state.SMS
	parts    map[uint8]pdu.Content // by number
}

// nextText returns the oldest text that a softphone can get now, or nil. Binary messages and
// status reports stay for a handset.
func nextText(waiting []*state.SMS, now time.Time) *assembly {
	type key struct {
		from      string
		reference uint16
		of        uint8
	}
	var all []*assembly
	latest := map[key]*assembly{}
	for _, m := range waiting {
		d, err := pdu.ParseDeliver(m.TPDU)
		if err != nil || !d.IsText() {
			continue
		}
		p := d.Part()
		k := key{m.From, p.Reference, p.Of}
		a := latest[k]
		if a == nil || a.has(p.Number) {
			a = &assembly{parts: map[uint8]pdu.Content{}}
			latest[k], all = a, append(all, a)
		}
		a.messages, a.parts[p.Number] = append(a.messages, m), d.Content
	}
	for _, a := range all {
		if last := a.messages[len(a.messages)-1]; len(a.parts) == int(last.Parts) || now.Sub(time.Unix(last.At, 0)) >= partsTimeout {
			return a
		}
	}
	return nil
}

func (a *assembly) has(number uint8) bool {
	_, ok := a.parts[number]
	return ok
}

func (a *assembly) text() string {
	var text strings.Builder
	var run []pdu.Content
	for i := range a.messages[0].Parts {
		if a.has(i + 1) {
			run = append(run, a.parts[i+1])
		} else {
			text.WriteString(pdu.Join(run...) + missingPart)
			run = nil
		}
	}
	return text.String() + pdu.Join(run...)
}

func (a *assembly) message(p Phone) *sipmsg.Message {
	first := a.messages[0]
	m := p.message(first.From, first.ID)
	m.AddNamed("Date", time.Unix(first.At, 0).UTC().Format(dateFormat))
	m.SetBody("text/plain;charset=UTF-8", []byte(a.text()))
	return m
}
