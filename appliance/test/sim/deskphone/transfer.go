package deskphone

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// LeavesAfter is when a transferred phone ends the old call, if the transferor has not.
const LeavesAfter = 10 * time.Second

// transfer is a REFER that a line has sent (RFC 5589).
type transfer struct {
	other  *line // of an attended one
	leaves bool  // when the REFER is accepted
}

// refer sends a REFER, after a hold if the phone has that habit.
func (l *line) refer(target string, t *transfer) {
	l.transfer = t
	if l.habits.Has("holds-first") {
		l.setHeld(true)
	}
	l.enqueue(func() {
		request := l.nextRequest(&l.dialog, "REFER", "Refer-To", "<"+target+">", "Referred-By", "<"+l.uri(l.user)+">")
		l.send(&l.dialog, request, func(_, m *sipmsg.Message) {
			switch {
			case m.Status() >= 300:
				l.transferFailed()
			case m.Status() >= 200 && t.leaves:
				l.leave(t)
			}
		})
	})
}

func (l *line) leave(t *transfer) {
	l.hangUp()
	if t.other != nil && t.other.state < confirmed {
		t.other.hangUp()
	}
}

// join is an attended transfer.
func (p *Party) join() {
	lines := p.calls()
	to, other := lines[0], lines[1]
	early := other.state < confirmed
	if !early && p.habits.Has("refer-in=consultation") {
		to, other = other, to
	}
	target := uriOf(other.to)
	if p.habits.Has("refer-to=contact") {
		target = other.target
	}
	send := func() {
		replaces := fmt.Sprintf("%s;to-tag=%s;from-tag=%s", other.callID, tagOf(other.to), tagOf(other.from))
		to.refer(target+"?Replaces="+url.QueryEscape(replaces), &transfer{other: other, leaves: early && p.habits.Has("leaves")})
	}
	if early {
		send()
		return
	}
	if p.habits.Has("holds-first") {
		other.setHeld(true)
	}
	other.enqueue(send)
}

func (l *line) notified(m *sipmsg.Message) {
	var status int
	_, _ = fmt.Sscanf(string(m.Body()), "SIP/2.0 %d", &status) // else it says nothing
	switch t := l.transfer; {
	case t == nil || status < 200:
	case status < 300:
		l.leave(t)
	case !t.leaves:
		l.transferFailed()
	}
}

// transferFailed leaves the call on hold.
func (l *line) transferFailed() {
	l.transfer = nil
	l.setHeld(true)
}

func (l *line) serveRefer(s *server) {
	m := s.request
	if l.isProvider() || l.referred != nil {
		l.reply(s, 403)
		return
	}
	l.respond(s, l.response(s, 202, nil))
	l.notify("SIP/2.0 100 Trying", "active;expires=180")
	target, query, _ := strings.Cut(uriOf(header(m, "Refer-To")), "?")
	var headers []string
	for pair := range strings.SplitSeq(query, "&") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			value, _ = url.PathUnescape(value) // else the INVITE is refused
			headers = append(headers, name, value)
		}
	}
	if by := header(m, "Referred-By"); by != "" {
		headers = append(headers, "Referred-By", by)
	}
	if l.habits.Has("keeps-replaces") && l.replaces != "" && !slices.Contains(headers, "Replaces") {
		headers = append(headers, "Replaces", l.replaces)
	}
	from := ""
	if l.habits.Has("keeps-from") {
		from = uriOf(l.from)
	}
	l.referred = l.callFrom(from, target, headers...)
	l.referred.referrer = l
	l.replace(l, l.referred)
}

func (l *line) notify(status, state string) {
	request := l.nextRequest(&l.dialog, "NOTIFY", "Event", "refer", "Subscription-State", state)
	request.SetBody("message/sipfrag;version=2.0", []byte(status+"\r\n"))
	l.send(&l.dialog, request, func(_, _ *sipmsg.Message) {})
}

// report tells the transferor, if there is one, the final response to the line's INVITE.
// A BYE has not ended that subscription (RFC 5057 §5.5).
func (l *line) report(m *sipmsg.Message) {
	old := l.referrer
	if old == nil {
		return
	}
	old.notify(fmt.Sprintf("SIP/2.0 %d %s", m.Status(), m.Reason()), "terminated;reason=noresource")
	if m.Status() < 300 {
		l.referrer = nil
		l.after(LeavesAfter, old.hangUp)
	}
}
