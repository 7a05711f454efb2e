package notifier

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Event is the name of an event package.
type Event string

// The event packages that are served.
const (
	RegEvent      Event = "reg"
	PresenceEvent Event = "presence"
	DialogEvent   Event = "dialog"
	SummaryEvent  Event = "message-summary"
)

// AllowEvents is the value of an Allow-Events header.
const AllowEvents = "reg, presence, dialog, message-summary"

const minExpires = time.Minute

var packages = map[Event]struct {
	contentType                string
	defaultExpires, maxExpires time.Duration
}{
	RegEvent:      {document.ReginfoType, 3761 * time.Second, 600000 * time.Second}, // RFC 3680 §4.4, TS 24.229 §5.1.1.3
	PresenceEvent: {document.PIDFType, time.Hour, time.Hour},
	DialogEvent:   {document.DialogInfoType, time.Hour, time.Hour},
	SummaryEvent:  {document.SummaryType, 10 * time.Minute, 10 * time.Minute},
}

// EventOf returns the event package of a SUBSCRIBE or PUBLISH that a Notifier serves, else "".
func EventOf(m *sipmsg.Message) Event {
	if m.Method() != "SUBSCRIBE" && m.Method() != "PUBLISH" {
		return ""
	}
	name := bareValue(header(m, sipmsg.Event))
	for event := range packages {
		if string(event) == name && (m.Method() == "SUBSCRIBE" || event == PresenceEvent) {
			return event
		}
	}
	return ""
}

// eventHeader returns the Event header of the NOTIFYs for a SUBSCRIBE (RFC 6665 §8.2.1).
func eventHeader(m *sipmsg.Message) string {
	_, params, _ := strings.Cut(header(m, sipmsg.Event), ";")
	if id, ok := sipmsg.Params(";" + params).Value("id"); ok {
		return string(EventOf(m)) + ";id=" + id
	}
	return string(EventOf(m))
}

func header(m *sipmsg.Message, h sipmsg.Header) string {
	v, _ := m.Value(h)
	return v
}

// bareValue returns a header value in lower case, without parameters.
func bareValue(v string) string {
	v, _, _ = strings.Cut(v, ";")
	return strings.ToLower(strings.TrimSpace(v))
}

// accepts reports whether a request allows a media type, as one without Accept does.
func accepts(m *sipmsg.Message, contentType string) bool {
	listed := false
	for line := range m.Named("Accept") {
		for v := range sipmsg.SplitElements(line) {
			if v = bareValue(v); v == contentType || v == "application/*" || v == "*/*" {
				return true
			}
			listed = true
		}
	}
	return !listed
}

// grant returns the duration of a subscription or publication, or refuses the request.
func (n *Notifier) grant(r *transaction.Request) (time.Duration, bool) {
	m := r.Message
	if required := header(m, sipmsg.Require); required != "" {
		refuse(r, 420, "Unsupported", required)
		return 0, false
	}
	p := packages[EventOf(m)]
	d := min(registration.Lifetime(header(m, sipmsg.Expires), p.defaultExpires), p.maxExpires, cmp.Or(n.cfg.MaxExpires, p.maxExpires))
	if d > 0 && d < minExpires && EventOf(m) != SummaryEvent {
		refuse(r, 423, "Min-Expires", seconds(minExpires))
		return 0, false
	}
	return d, true
}

func refuse(r *transaction.Request, status int, name, value string) {
	r.Reply(status, "", func(resp *sipmsg.Message) { resp.AddNamed(name, value) })
}

// seconds returns delta-seconds, rounded up.
func seconds(d time.Duration) string { return strconv.Itoa(int((d + time.Second - 1) / time.Second)) }
