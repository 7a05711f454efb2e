package bench

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Kind is what is measured.
type Kind string

// The kinds of operations.
const (
	Register Kind = "register" // REGISTER 401 REGISTER 200
	Call     Kind = "call"     // INVITE 100 180 200 ACK BYE 200
	Message  Kind = "message"  // MESSAGE 200

	subscribe Kind = "subscribe" // SUBSCRIBE 200, for a busy lamp
)

// operation is one under way, with what both its phones know.
type operation struct {
	kind    Kind
	phone   *phone // that begins it
	peer    *phone // of a call or message
	number  int
	planned time.Time
	paused  time.Duration // for which it was the phones that took their time
	pauses  int           // of the phones, now
	ended   bool
	then    func(o *operation, cause string) // is told how it has ended; may be nil

	status   int           // of the last final response
	retry    time.Duration // its Retry-After
	setUp    time.Duration // of a call that was answered, without the ringing
	hungUpAt time.Time

	// At the phone that began it.
	v       values // of the requests
	cseq    int
	method  string // of the last request
	request []byte // the same, until it is answered
	heard   bool   // a provisional answer to the INVITE came
	ack     []byte

	// At the other phone of a call.
	answer    []byte   // the last one to the INVITE
	from      net.Addr // where the INVITE came from
	confirmed bool     // by an ACK
}

// begin sends the first request.
func (o *operation) begin(g *generator) {
	g.under[o.number] = o
	g.tally.begin(o.planned, g.now)
	o.v[user], o.v[at], o.v[callID] = o.phone.user, o.phone.at, strconv.Itoa(o.number)+g.tag
	if o.peer != nil {
		o.v[peer] = o.peer.user
	}
	switch o.kind {
	case Register:
		o.ask(g, "REGISTER", registerRequest)
	case Call:
		o.ask(g, "INVITE", inviteRequest)
	case Message:
		o.ask(g, "MESSAGE", messageRequest)
	case subscribe:
		o.ask(g, "SUBSCRIBE", subscribeRequest)
	}
}

// end notes how it ended; an empty cause is success.
func (o *operation) end(g *generator, cause string) {
	o.ended = true
	delete(g.under, o.number)
	g.pausing -= min(o.pauses, 1)
	g.tally.end(o.planned, g.now, o.paused, cause)
	if o.then != nil {
		o.then(o, cause)
	}
}

// ask sends a new request, again and again until it is answered.
func (o *operation) ask(g *generator, method string, t template) {
	o.cseq++
	o.v[cseq] = strconv.Itoa(o.cseq)
	o.method, o.request = method, t.fill(&o.v)
	o.repeatRequest(g, timer{of: o, cseq: o.cseq})
}

func (o *operation) repeatRequest(g *generator, t timer) {
	waits := otherWaits
	if o.method == "INVITE" {
		waits = inviteWaits
	}
	switch {
	case t.cseq != o.cseq || o.request == nil:
		return // it was answered
	case t.sent == len(waits):
		o.end(g, o.method+": no answer")
		return
	case !o.heard:
		o.send(g, o.request)
		g.tally.sent(t.sent, g.now)
	}
	t.do, t.sent = (*operation).repeatRequest, t.sent+1
	g.after(waits[t.sent-1], t)
}

func (o *operation) send(g *generator, b []byte) { g.socket.send(o.phone.from, o.phone.proxy, b) }

// response handles an answer to the phone that began.
func (o *operation) response(g *generator, m *sipmsg.Message) {
	status := m.Status()
	num, method := m.CSeq()
	if method == "INVITE" && status >= 200 && o.ack != nil {
		o.send(g, o.ack) // the one before was lost
		return
	}
	if int(num) != o.cseq || method != o.method || o.request == nil {
		return // it was answered before
	}
	if status < 200 {
		o.heard = method == "INVITE"
		return
	}
	o.request, o.heard, o.status = nil, false, status
	if method == "INVITE" && status >= 300 {
		o.v[toTag] = tagOf(m)
		o.send(g, refusalAck.fill(&o.v))
	}
	switch {
	case status == 401 && (o.cseq == 1 || o.cseq == 2 && stale(m)) && method == "REGISTER":
		o.authenticate(g, m, registerRequest, "sip:"+Domain)
	case status == 407 && o.cseq == 1 && method == "INVITE":
		o.authenticate(g, m, inviteRequest, "sip:"+o.peer.impi())
	case status >= 300:
		after, _ := m.Value(sipmsg.RetryAfter)
		seconds, _ := strconv.Atoi(after)
		o.retry = time.Duration(seconds) * time.Second
		o.end(g, cause(method, m))
	case method == "INVITE":
		o.establish(g, m)
	default:
		o.end(g, "")
	}
}

// authenticate sends the request again, with the answer to a challenge.
func (o *operation) authenticate(g *generator, challenge *sipmsg.Message, t template, uri string) {
	if o.v[extra] = o.phone.answer(challenge, uri); o.v[extra] == "" {
		o.end(g, o.method+": no challenge that the phone knows")
		return
	}
	o.ask(g, o.method, t)
}

func cause(method string, m *sipmsg.Message) string {
	return fmt.Sprintf("%s: %d %s", method, m.Status(), strings.Clone(m.Reason()))
}

func tagOf(m *sipmsg.Message) string {
	if tag := m.ToTag(); tag != "" {
		return ";tag=" + tag
	}
	return ""
}

// establish confirms a call that was answered, and has it end after a while.
func (o *operation) establish(g *generator, m *sipmsg.Message) {
	contact, _ := m.Value(sipmsg.Contact)
	remote, err := sipmsg.ParseNameAddr(contact)
	if err != nil {
		o.end(g, "INVITE: 200 without a contact")
		return
	}
	routes := ""
	for r := range m.Elements(sipmsg.RecordRoute) {
		routes = "Route: " + r + "\r\n" + routes
	}
	o.v[toTag], o.v[target], o.v[extra] = tagOf(m), strings.Clone(remote.URI), routes
	o.ack = ackRequest.fill(&o.v)
	o.send(g, o.ack)
	o.setUp = g.now.Sub(o.planned) - o.paused
	o.pause(g, forTalking, func() {
		o.hungUpAt = g.now
		o.ask(g, "BYE", byeRequest)
	})
}

// pause lets the phones take their time before something.
func (o *operation) pause(g *generator, delay int, do func()) {
	o.paused += delays[delay]
	if o.pauses++; o.pauses == 1 {
		g.pausing++
	}
	g.after(delay, timer{of: o, do: func(*operation, *generator, timer) {
		if o.pauses--; o.pauses == 0 {
			g.pausing--
		}
		do()
	}})
}

// requested handles a request to the other phone.
func (o *operation) requested(g *generator, m *sipmsg.Message, from net.Addr) {
	reply := func(status int) *sipmsg.Message { return m.Response(status, "", "callee") }
	switch m.Method() {
	case "ACK":
		o.confirmed = true
	case "INVITE":
		if o.answer != nil {
			g.socket.send(o.peer.from, from, o.answer) // it was lost
			return
		}
		rings, answers := reply(180), reply(200)
		for _, r := range []*sipmsg.Message{rings, answers} {
			for route := range m.Values(sipmsg.RecordRoute) {
				r.Add(sipmsg.RecordRoute, route)
			}
			r.Add(sipmsg.Contact, "<sip:"+o.peer.user+"@"+o.peer.at+">")
		}
		answers.SetBody("application/sdp", []byte(strings.ReplaceAll(sdp, "\n", "\r\n")))
		o.from, o.answer = from, rings.Append(nil)
		g.socket.send(o.peer.from, from, o.answer)
		final := answers.Append(nil)
		o.pause(g, forRinging, func() {
			o.answer = final
			o.repeatAnswer(g, timer{of: o})
		})
	default: // BYE, MESSAGE
		g.socket.send(o.peer.from, from, reply(200).Append(nil))
	}
}

// repeatAnswer sends the answer to the INVITE until it is confirmed.
func (o *operation) repeatAnswer(g *generator, t timer) {
	switch {
	case o.confirmed:
		return
	case t.sent == len(otherWaits):
		o.end(g, "200: no ACK")
		return
	}
	g.socket.send(o.peer.from, o.from, o.answer)
	g.tally.sent(t.sent, g.now)
	t.do, t.sent = (*operation).repeatAnswer, t.sent+1
	g.after(otherWaits[t.sent-1], t)
}
