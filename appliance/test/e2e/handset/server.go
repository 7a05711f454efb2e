package handset

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/test/e2e/handset/agent"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// Message is a received message.
type Message struct {
	*sipmsg.Message
	agent.Path
	Set *Set // nil: in clear
	At  time.Time
}

// Expect waits for a request that contains all the texts and has not been returned before.
func (h *Handset) Expect(method string, texts ...string) (found Message) {
	h.t.Helper()
	h.await(fmt.Sprintf("%s with %.80q", method, texts), func() bool {
		for i, m := range h.inbox {
			lacks := func(text string) bool { return !bytes.Contains(m.Bytes(), []byte(text)) }
			if m.Method() == method && !slices.ContainsFunc(texts, lacks) {
				found, h.inbox = m, slices.Delete(h.inbox, i, i+1)
				return true
			}
		}
		return false
	})
	return found
}

func (h *Handset) receive(p agent.Packet) {
	h.locked(func() {
		if p.Transport == sipmsg.TCP && len(p.Data) == 0 {
			h.record("<-", p.Path, "closed")
			h.reconnect(p.Path)
		} else if err := h.onMessage(p); err != nil {
			h.breaches = append(h.breaches, fmt.Sprintf("%v; by %v from %v to port %d:\n%.3000s", err, p.Transport, p.Remote, p.Local.Port(), p.Data))
		}
	})
}

func (h *Handset) onMessage(p agent.Packet) error {
	parsed, err := sipmsg.Parse(p.Data)
	if err != nil {
		return err
	}
	h.record("<-", p.Path, summary(parsed))
	m := Message{Message: parsed, Path: p.Path, At: time.Now()}
	for _, set := range h.sets {
		if p.Path == set.downlink(p.Transport) || p.Path == set.uplink(sipmsg.TCP) {
			m.Set = set
		}
	}
	if m.Set == nil && p.Local.Port() != clearPort {
		return errors.New("UDP must go from port-c to port-s (TS 33.203 §7.1)")
	}
	if !m.IsRequest() {
		return h.onResponse(m)
	}
	if err := h.checkRequest(m); err != nil {
		return err
	}
	h.onRequest(m)
	return nil
}

func (h *Handset) checkRequest(m Message) error {
	via, _ := m.TopVia()
	switch server := h.uplink(m.Set, 0).Remote; {
	case m.Set == nil && len(h.Offer) > 0:
		return errors.New("a request came in clear (TS 33.203 §7.1)")
	case !strings.EqualFold(via.Transport, m.Transport.String()):
		return errors.New("the Via names another transport (RFC 3261 §18.1.1)")
	case via.SentBy() != server.String():
		return fmt.Errorf("the Via does not name %v (TS 24.229 §5.2.6.4)", server)
	}
	for name, value := range m.Headers() {
		if strings.HasPrefix(name, "Security-") || strings.HasSuffix(name, "Require") && strings.Contains(value, "sec-agree") {
			return fmt.Errorf("the sender's %s was passed on (RFC 3329 §2.3.1)", name)
		}
	}
	if m.Method() == "INVITE" && m.ToTag() == "" {
		return h.checkRoute(dialog.RecordedRoutes(m.Message), m.Set)
	}
	return nil
}

// checkRoute returns an error unless a route set begins at the only port to which the handset can send.
func (h *Handset) checkRoute(routes []string, set *Set) error {
	server := h.uplink(set, 0).Remote
	if len(routes) > 0 {
		route, _ := sipmsg.ParseNameAddr(routes[0])
		uri, _ := sipmsg.ParseURI(route.URI)
		if first, _ := uri.HostPort(); first == server {
			return nil
		}
	}
	return fmt.Errorf("the route %q does not begin at %v (TS 24.229 §5.2.6)", routes, server)
}

func (h *Handset) onRequest(m Message) {
	via, _ := m.TopVia()
	key := via.Branch() + m.Method()
	answer, repeated := h.answers[key]
	if !repeated {
		switch call := h.calls[m.CallID()]; {
		case m.Method() == "ACK":
			if call != nil {
				call.confirmed = true
			}
		case m.Method() == "INVITE" && call == nil && m.ToTag() == "":
			answer = h.accept(m)
		case m.Method() == "INVITE" && m.ToTag() == "":
			answer = m.Response(482, "", "merged") // RFC 3261 §8.2.2.2
		default:
			answer = m.Response(200, "", h.registration.LocalTag)
		}
		h.answers[key], h.inbox = answer, append(h.inbox, m)
	}
	if answer != nil {
		h.respond(m, answer)
	}
}

// respond uses the request's set, and its connection while that is open (RFC 3261 §18.2.2).
func (h *Handset) respond(request Message, response *sipmsg.Message) {
	toVia := func() { h.send(response, h.uplink(request.Set, request.Transport), func() {}) }
	if request.Transport == sipmsg.TCP {
		h.send(response, request.Path, toVia)
	} else {
		toVia()
	}
}
