package deskphone

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/cscf/sipmsg"
)

type lineState int

const (
	calling lineState = iota
	alerting
	ringing
	confirmed
	ended
)

// line is one call of a party.
type line struct {
	*Party
	dialog
	audio
	state    lineState
	outgoing bool
	held     bool

	invite      *sipmsg.Message // that the line has sent first, once that has had a response
	cancelled   bool
	earlyTags   []string
	acks        map[string]*sipmsg.Message // by the To and the CSeq of their 2xx
	incoming    *server                    // the last INVITE that it has received
	replaces    string                     // of the first one
	offered     bool                       // in the 2xx to that
	inviting    bool
	lastInvited time.Time // by a re-INVITE
	queue       []func()  // waits for the INVITE that is under way

	transfer *transfer // that the line's party has asked for
	referrer *line     // whose REFER the line follows
	referred *line     // that follows its REFER
}

func (p *Party) newLine(d dialog) *line {
	l := &line{Party: p, dialog: d, acks: map[string]*sipmsg.Message{}}
	l.openAudio()
	p.lines = append(p.lines, l)
	return l
}

func tagOf(address string) string {
	_, tag, _ := strings.Cut(address[strings.LastIndex(address, ">")+1:], "tag=")
	tag, _, _ = strings.Cut(tag, ";")
	return tag
}

// lineOf returns the line of a request inside a dialog, or nil.
func (a *Agent) lineOf(m *sipmsg.Message) *line {
	return a.findLine(m.CallID(), m.ToTag(), m.FromTag())
}

func (a *Agent) findLine(callID, localTag, remoteTag string) *line {
	return first(a.lines, func(l *line) bool {
		remote := tagOf(l.to) == remoteTag || l.state < confirmed && slices.Contains(l.earlyTags, remoteTag)
		return l.callID == callID && tagOf(l.from) == localTag && remote
	})
}

// call sends the first INVITE of a new line.
func (p *Party) call(target string, headers ...string) *line {
	return p.callFrom("", target, headers...)
}

// callFrom is call with another URI in From, unless that is "".
func (p *Party) callFrom(from, target string, headers ...string) *line {
	user := chain.UserOf(p.name)
	if p.isProvider() {
		user = chain.Public(p.name)
	}
	d := p.newDialog(user, target)
	if from != "" {
		d.from = "<" + from + ">;tag=" + newID()
	}
	if p.habits.Has("own-name") {
		d.from = `"` + chain.OwnName + `" ` + d.from
	}
	if p.cfg.Site[p.name].Has("anonymous") {
		d.from, headers = `"Anonymous" <sip:anonymous@anonymous.invalid>;tag=`+newID(), append(headers, "Privacy", "id")
		if p.isProvider() {
			d.user = "anonymous"
		} else {
			headers = append(headers, "P-Preferred-Identity", "<"+p.uri(user)+">")
		}
	}
	l := p.newLine(d)
	l.outgoing, l.inviting = true, true
	request := p.nextRequest(&l.dialog, "INVITE")
	request.SetBody("application/sdp", l.offer())
	p.send(&l.dialog, p.complete(pad(request), &l.dialog, headers...), l.firstResponse)
	return l
}

// pad gives an INVITE the size of a real phone's, not counting its Route.
func pad(invite *sipmsg.Message) *sipmsg.Message {
	invite.Add(sipmsg.UserAgent, "deskphone/1.0 (simulation)")
	size := len(invite.Bytes()) - len(header(invite, "Route")) + len("Organization: \r\n")
	invite.AddNamed("Organization", strings.Repeat("x", max(1, inviteSize-size)))
	return invite
}

func (d *dialog) establish(response *sipmsg.Message) {
	d.to, d.target, d.routes = header(response, "To"), uriOf(header(response, "Contact")), slices.Collect(response.Elements(sipmsg.RecordRoute))
	slices.Reverse(d.routes)
}

func (l *line) firstResponse(request, m *sipmsg.Message) {
	switch status := m.Status(); {
	case status < 200:
		l.progress(request, m)
	case status >= 300:
		l.report(m)
		l.end()
	case l.acknowledgeAgain(m):
	case l.state >= confirmed: // of another fork, or after the CANCEL
		d := l.dialog
		d.establish(m)
		l.acknowledge(&d, m, nil)
		l.send(&d, l.nextRequest(&d, "BYE"), func(_, _ *sipmsg.Message) {})
	default:
		l.establish(m)
		l.state, l.inviting = confirmed, false
		l.acknowledge(&l.dialog, m, nil)
		l.report(m)
		if !l.takeAnswer(m) {
			l.hangUp()
		}
	}
}

func (l *line) progress(request, m *sipmsg.Message) {
	if l.invite != request {
		l.invite = request
		if l.cancelled {
			l.sendCancel()
		}
	}
	if m.ToTag() == "" || m.Status() == 100 || l.state == ended {
		return
	}
	l.earlyTags = append(l.earlyTags, m.ToTag())
	l.establish(m)
	if m.Status() == 180 || m.Status() == 183 && len(m.Body()) > 0 {
		l.state = alerting
	}
	if len(m.Body()) > 0 {
		l.takeAnswer(m)
	}
}

func (l *line) sendCancel() {
	l.start(sibling(l.invite, "CANCEL", header(l.invite, "To")), func(*sipmsg.Message) {})
}

func (l *line) acknowledge(d *dialog, m *sipmsg.Message, answer []byte) {
	cseq, _ := m.CSeq()
	ack := l.newRequest(d, "ACK", cseq)
	if answer != nil {
		ack.SetBody("application/sdp", answer)
	}
	l.acks[m.ToTag()+header(m, "CSeq")] = ack
	l.write(ack)
}

// acknowledgeAgain reports whether a 2xx is a retransmission.
func (l *line) acknowledgeAgain(m *sipmsg.Message) bool {
	ack := l.acks[m.ToTag()+header(m, "CSeq")]
	if ack != nil {
		l.write(ack)
	}
	return ack != nil
}

func (l *line) busy() bool {
	return l.inviting || l.incoming != nil && !l.incoming.acknowledged && l.incoming.response.Status() < 300
}

// enqueue runs f when no INVITE is under way in the dialog.
func (l *line) enqueue(f func()) {
	l.queue = append(l.queue, f)
	l.dequeue()
}

func (l *line) dequeue() {
	for len(l.queue) > 0 && !l.busy() && l.state == confirmed {
		f := l.queue[0]
		l.queue = l.queue[1:]
		f()
	}
}

func (l *line) reinvite(withOffer bool) {
	request := l.nextRequest(&l.dialog, "INVITE")
	if withOffer {
		request.SetBody("application/sdp", l.offer())
	}
	l.inviting = true
	l.send(&l.dialog, pad(request), func(_, m *sipmsg.Message) {
		if m.Status() < 200 || l.acknowledgeAgain(m) {
			return
		}
		l.inviting = false
		l.reinvited(m, withOffer)
		l.dequeue()
	})
}

func (l *line) reinvited(m *sipmsg.Message, withOffer bool) {
	switch status := m.Status(); {
	case status < 300:
		var answer []byte
		l.retarget(m)
		if withOffer {
			l.takeAnswer(m)
		} else if answer = l.answerTo(m); answer == nil {
			l.complain("cannot answer the offer in a 200:\n%s", m.Body())
		}
		l.acknowledge(&l.dialog, m, answer)
	case l.state == ended:
	case status == 491: // RFC 3261 §14.1
		l.expectGlare()
		wait := rand.N(2 * time.Second)
		if l.outgoing {
			wait += 2100 * time.Millisecond
		}
		l.inviting = true
		l.after(wait, func() {
			l.inviting, l.queue = false, slices.Insert(l.queue, 0, func() { l.reinvite(withOffer) })
			l.dequeue()
		})
	case status == 481 || status == 408:
		l.hangUp()
	default:
		l.refusals = append(l.refusals, refusal{time.Now(), status})
	}
}

// expectGlare counts a 491 as a refusal, unless an INVITE of the peer has crossed the line's. The 491 may overtake that.
func (l *line) expectGlare() {
	refused := time.Now()
	l.after(t1, func() {
		if refused.Sub(l.lastInvited) >= timeout {
			l.refusals = append(l.refusals, refusal{refused, 491})
		}
	})
}

func (l *line) retarget(m *sipmsg.Message) {
	if contact := uriOf(header(m, "Contact")); contact != "" {
		l.target = contact
	}
}

func (l *line) setHeld(held bool) {
	if l.held != held {
		l.held = held
		l.enqueue(func() { l.reinvite(true) })
	}
}

// hangUp ends the line in whatever state it is.
func (l *line) hangUp() {
	switch l.state {
	case calling, alerting:
		if l.cancelled = true; l.invite != nil {
			l.sendCancel()
		}
	case ringing:
		l.refuse(486)
	case confirmed:
		l.send(&l.dialog, l.nextRequest(&l.dialog, "BYE"), func(_, _ *sipmsg.Message) {})
	case ended:
	}
	l.end()
}

func (l *line) end() {
	l.state = ended
	l.close()
	isLine := func(other *line) bool { return other == l }
	if old := l.referrer; old != nil && old.state == confirmed && old.referred == l {
		old.referred = nil
		l.replace(l, old)
	}
	l.slots, l.lines = slices.DeleteFunc(l.slots, isLine), slices.DeleteFunc(l.lines, isLine)
}

// replace gives the key of a line to another.
func (p *Party) replace(old, by *line) {
	if i := slices.Index(p.slots, old); i >= 0 {
		p.slots[i] = by
	}
}
