package deskphone

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/icholy/digest"

	"bellwether/appliance/test/sim/chain"
	"bellwether/cscf/sipmsg"
)

// The timers of RFC 3261.
const (
	t1      = 500 * time.Millisecond
	t2      = 4 * time.Second
	t4      = 5 * time.Second
	timeout = 64 * t1
)

// dialog is also what a request outside of one needs.
type dialog struct {
	callID, from, to, target string
	routes                   []string
	cseq, remoteCSeq         uint32
	user                     string // of the Contact
}

type client struct {
	request           *sipmsg.Message
	handle            func(*sipmsg.Message)
	proceeding, final bool
	over              *connection // that it was sent over last; nil: UDP, or none
}

type server struct {
	request, response *sipmsg.Message
	source            netip.AddrPort
	over              *connection // that the request came over; nil: UDP
	acknowledged      bool
	terminated        bool // RFC 3261 §17.2.1
}

func transactionOf(m *sipmsg.Message, method string) string {
	via, _ := m.TopVia()
	return via.Branch() + " " + method
}

func (a *Agent) transport() (name, parameter string) {
	if a.habits.Has("tcp") {
		return "TCP", ";transport=tcp"
	}
	return "UDP", ""
}

func (a *Agent) complete(m *sipmsg.Message, d *dialog, headers ...string) *sipmsg.Message {
	_, parameter := a.transport()
	if _, method := m.CSeq(); method != "BYE" && method != "CANCEL" && method != "ACK" && m.Status() < 300 {
		m.Set(sipmsg.Contact, fmt.Sprintf("<sip:%s@%s%s>", d.user, a.addr, parameter))
		m.Set(sipmsg.Allow, "INVITE, ACK, CANCEL, BYE, OPTIONS, UPDATE, INFO, REFER, NOTIFY")
		m.Set(sipmsg.Supported, "replaces")
	}
	for i := 0; i < len(headers); i += 2 {
		m.AddNamed(headers[i], headers[i+1])
	}
	return m
}

// newRequest takes headers as names and values in turn.
func (a *Agent) newRequest(d *dialog, method string, cseq uint32, headers ...string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, d.target)
	transport, _ := a.transport()
	if method == "INVITE" && a.habits.Has("large=tcp") {
		transport = "TCP"
	}
	m.Add(sipmsg.ViaHeader, fmt.Sprintf("SIP/2.0/%s %s;rport;branch=z9hG4bK%s", transport, a.addr, newID()))
	m.AddNamed("Max-Forwards", "70")
	m.AddNamed("From", d.from)
	m.AddNamed("To", d.to)
	m.AddNamed("Call-ID", d.callID)
	m.AddNamed("CSeq", fmt.Sprint(cseq, " ", method))
	for _, route := range d.routes {
		m.Add(sipmsg.Route, route)
	}
	return a.complete(m, d, headers...)
}

func (a *Agent) nextRequest(d *dialog, method string, headers ...string) *sipmsg.Message {
	d.cseq++
	return a.newRequest(d, method, d.cseq, headers...)
}

// sibling returns the CANCEL of an INVITE, or the ACK of its refusal.
func sibling(invite *sipmsg.Message, method, to string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, invite.RequestURI())
	for _, name := range []string{"Via", "Max-Forwards", "From", "Call-ID", "Route"} {
		for value := range invite.Named(name) {
			m.AddNamed(name, value)
		}
	}
	cseq, _ := invite.CSeq()
	m.AddNamed("To", to)
	m.AddNamed("CSeq", fmt.Sprint(cseq, " ", method))
	return m
}

// send answers a challenge once. handle gets each other response, and 408 without any.
func (a *Agent) send(d *dialog, request *sipmsg.Message, handle func(request, response *sipmsg.Message)) {
	a.start(request, func(m *sipmsg.Message) {
		asks, answers := "WWW-Authenticate", "Authorization"
		if m.Status() == 407 {
			asks, answers = "Proxy-Authenticate", "Proxy-Authorization"
		}
		var offered string
		for offered = range m.Named(asks) {
			break
		}
		challenge, err := digest.ParseChallenge(offered)
		if err != nil || header(request, answers) != "" {
			handle(request, m)
			return
		}
		credentials, _ := digest.Digest(challenge, digest.Options{ // else it is refused
			Method: request.Method(), URI: request.RequestURI(), Username: chain.UserOf(a.cfg.Name), Password: a.cfg.Password, Count: 1,
		})
		fresh, again := a.nextRequest(d, request.Method()), request.Clone()
		again.Set(sipmsg.ViaHeader, header(fresh, "Via"))
		again.RemoveNamed("CSeq")
		again.AddNamed("CSeq", header(fresh, "CSeq"))
		again.AddNamed(answers, credentials.String())
		a.send(d, again, handle)
	})
}

func (a *Agent) start(request *sipmsg.Message, handle func(*sipmsg.Message)) {
	c := &client{request: request, handle: handle}
	a.clients[transactionOf(request, request.Method())] = c
	a.transmit(c)
	var retransmit func(time.Duration)
	retransmit = func(interval time.Duration) {
		a.after(interval, func() {
			if c.waits() && a.udp != nil && c.over == nil {
				a.transmit(c)
				if interval *= 2; request.Method() != "INVITE" {
					interval = min(interval, t2)
				}
				retransmit(interval)
			}
		})
	}
	retransmit(t1)
	a.after(timeout, func() {
		if c.waits() {
			c.final = true
			handle(request.Response(408, "", newID()))
		}
	})
}

func (c *client) waits() bool { return !c.final && (!c.proceeding || c.request.Method() != "INVITE") }

func (a *Agent) transmit(c *client) {
	if c.waits() {
		a.write(c.request)
		if viaTCP(c.request) {
			c.over = a.tcp
		}
	}
}

func (a *Agent) unanswered() (all []*client) {
	for _, c := range a.clients {
		if c.waits() && c.request.Method() != "REGISTER" {
			all = append(all, c)
		}
	}
	return all
}

func (a *Agent) receiveResponse(m *sipmsg.Message) {
	_, method := m.CSeq()
	c, status := a.clients[transactionOf(m, method)], m.Status()
	if c == nil {
		return
	}
	if method == "INVITE" && status >= 300 {
		a.write(sibling(c.request, "ACK", header(m, "To")))
	}
	if !c.final || method == "INVITE" && status/100 == 2 {
		c.proceeding, c.final = true, status >= 200
		c.handle(m)
	}
}

func (a *Agent) receiveRequest(m *sipmsg.Message, from netip.AddrPort, over *connection) {
	if m.Method() == "ACK" {
		a.receiveACK(m)
		return
	}
	key := transactionOf(m, m.Method())
	if s := a.servers[key]; s != nil && (!s.terminated || s.response.Status() != 482) { // no merged request has begun a call
		a.writeResponse(s, s.response, from)
		return
	}
	s := &server{request: m, source: from, over: over}
	a.servers[key] = s
	a.serve(s)
}

func (a *Agent) receiveACK(m *sipmsg.Message) {
	if s := a.servers[transactionOf(m, "INVITE")]; s != nil && s.response.Status() >= 300 {
		s.acknowledged, s.terminated = true, a.udp == nil
		a.after(t4, func() { s.terminated = true })
	} else if l := a.lineOf(m); l != nil {
		l.receiveACK(m)
	}
}

// respond sends the final response to an INVITE until its ACK: a refusal only over UDP.
func (a *Agent) respond(s *server, m *sipmsg.Message) {
	if a.isProvider() {
		via, _ := s.request.TopVia()
		m.ReplaceTop(sipmsg.ViaHeader, received(via, s.source))
	}
	s.response = m
	a.writeResponse(s, m, s.source)
	if s.request.Method() != "INVITE" || m.Status() < 200 || m.Status() >= 300 && a.udp == nil {
		return
	}
	began := time.Now()
	var retransmit func(time.Duration)
	retransmit = func(interval time.Duration) {
		a.after(interval, func() {
			switch {
			case s.acknowledged:
			case time.Since(began) < timeout:
				a.writeResponse(s, m, s.source)
				retransmit(min(2*interval, t2))
			default:
				s.terminated = true
			}
		})
	}
	retransmit(t1)
}

// received returns a Via with the source of its request (RFC 3581).
func received(via sipmsg.Via, source netip.AddrPort) string {
	return fmt.Sprintf("SIP/2.0/UDP %s:%d;rport=%d;received=%s;branch=%s", via.Host, via.Port, source.Port(), source.Addr(), via.Branch())
}

func (a *Agent) reply(s *server, status int) { a.respond(s, s.request.Response(status, "", newID())) }

// merged reports whether another transaction has the Call-ID, From tag and CSeq of a new INVITE (RFC 3261 §8.2.2.2).
func (a *Agent) merged(s *server) bool {
	for _, other := range a.servers {
		m, o := s.request, other.request
		if other == s || other.terminated || o.CallID() != m.CallID() || o.FromTag() != m.FromTag() || header(o, "CSeq") != header(m, "CSeq") {
			continue
		}
		if other.response.Status() < 200 || a.habits.Has("refuses-merged") {
			return true
		}
	}
	return false
}
