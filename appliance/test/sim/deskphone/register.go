package deskphone

import (
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/cscf/sipmsg"
)

// uri returns that of a number, as the agent writes it.
func (a *Agent) uri(number string) string {
	switch {
	case a.isProvider():
		return "sip:" + number + "@" + a.cfg.Local.String()
	case a.habits.Has("server=address"):
		return "sip:" + number + "@" + a.cfg.Server.Addr().String()
	}
	return "sip:" + number + "@" + a.cfg.Domain
}

func (a *Agent) newDialog(user, target string) dialog {
	return dialog{callID: newID(), from: "<" + a.uri(user) + ">;tag=" + newID(), to: "<" + target + ">", target: target, user: user, cseq: 100}
}

// Register registers the phone, or refreshes its registration.
func (a *Agent) Register() { a.locked(func() { a.register(func() {}) }) }

// Registered reports whether the phone is; at the provider, whether the office is.
func (a *Agent) Registered() (is bool) {
	a.locked(func() { is = a.registered })
	return is
}

// Disown says that the phone's user is removed. After some time it must neither register nor ring.
func (a *Agent) Disown(after time.Duration) { a.after(after, func() { a.disowned = true }) }

// RegisterAnew follows a restore that has the phone's user.
func (a *Agent) RegisterAnew() {
	a.locked(func() { a.disowned, a.registered = false, false })
	a.Register()
}

// ForgetNAT has the phone write its own address again, as after a restart.
func (a *Agent) ForgetNAT() {
	a.locked(func() {
		if !a.habits.Has("tcp") { // a new connection does that
			a.addr = netip.AddrPortFrom(a.cfg.Local, sipPort)
		}
	})
}

// IsClosed reports whether the phone is off.
func (a *Agent) IsClosed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.closed
}

// MayWatchMailbox fetches the summary of a mailbox (RFC 3842), and reports whether it gets it.
func (a *Agent) MayWatchMailbox(number string) bool {
	status := make(chan int, 1)
	a.mu.Lock()
	d := a.newDialog(chain.UserOf(a.cfg.Name), a.uri(number))
	a.lamps[d.callID] = &lamp{user: number}
	a.send(&d, a.nextRequest(&d, "SUBSCRIBE", "Event", "message-summary", "Expires", "0"), func(_, m *sipmsg.Message) {
		if m.Status() >= 200 && len(status) == 0 {
			status <- m.Status()
		}
	})
	a.mu.Unlock()
	return <-status < 300
}

var expires = regexp.MustCompile(`(?i)expires=(\d+)`)

func (a *Agent) register(then func()) {
	d, user := &a.registration, chain.UserOf(a.cfg.Name)
	if d.callID == "" {
		*d = a.newDialog(user, a.uri(user))
		d.target = strings.Replace(d.target, user+"@", "", 1)
	}
	request := a.nextRequest(d, "REGISTER", "Expires", "600")
	if a.contact != "" && a.contact != header(request, "Contact") {
		request.Add(sipmsg.Contact, a.contact+";expires=0")
	}
	a.send(d, request, func(sent, m *sipmsg.Message) {
		cseq, _ := sent.CSeq()
		latest := func() {
			if cseq == d.cseq {
				a.register(then)
			}
		}
		switch {
		case m.Status() < 200:
		case m.Status() != 200:
			if a.disowned { // it tries its calls all the same
				then()
			}
			a.after(time.Second, latest)
		case a.disowned:
			a.complain("registers, although its user is removed")
		default:
			a.contact, _ = sent.Value(sipmsg.Contact)
			if outer := sourceIn(m); a.habits.Value("nat") != "inner" && a.habits.Value("nat") != "" && outer.IsValid() && outer != a.addr {
				a.addr = outer
				latest()
				return
			}
			a.registered = true
			then()
			seconds := 600
			for _, granted := range expires.FindAllStringSubmatch(header(m, "Contact"), -1) {
				n, _ := strconv.Atoi(granted[1]) // digits
				seconds = min(seconds, max(n, 10))
			}
			a.after(time.Duration(seconds)*time.Second/2, latest)
		}
	})
}

// sourceIn returns the address that a response's Via says its request came from, or zero.
func sourceIn(m *sipmsg.Message) netip.AddrPort {
	via, _ := m.TopVia()
	host, _ := via.Params.Value("received")
	port, _ := via.Params.Value("rport")
	source, _ := netip.ParseAddrPort(host + ":" + port)
	return source
}

// serveRegister is the provider's registrar.
func (a *Agent) serveRegister(s *server) {
	a.cfg.Server, a.contact, a.registered = s.source, header(s.request, "Contact"), true
	ok := s.request.Response(200, "", newID())
	ok.Add(sipmsg.Contact, "<"+uriOf(a.contact)+">;expires=600")
	a.respond(s, ok)
}

// lamp is a busy-lamp key (RFC 4235).
type lamp struct {
	user    string
	version int
	state   string // the last document
	ended   bool   // by the notifier
}

// Watch subscribes to the dialogs of a user.
func (a *Agent) Watch(user string) {
	a.locked(func() {
		d := a.newDialog(chain.UserOf(a.cfg.Name), a.uri(user))
		a.lamps[d.callID] = &lamp{user: user}
		request := a.nextRequest(&d, "SUBSCRIBE", "Event", "dialog", "Accept", "application/dialog-info+xml", "Expires", "3600")
		a.send(&d, request, func(_, m *sipmsg.Message) {
			if m.Status() >= 300 {
				a.complain("gets %d for the lamp of %s", m.Status(), user)
			}
		})
	})
}

// WatchSelf subscribes to an event of the phone's own user.
func (a *Agent) WatchSelf(event string) {
	a.locked(func() {
		user := chain.UserOf(a.cfg.Name)
		d := a.newDialog(user, a.uri(user))
		a.lamps[d.callID] = &lamp{user: user}
		a.send(&d, a.nextRequest(&d, "SUBSCRIBE", "Event", event, "Expires", "3600"), func(_, _ *sipmsg.Message) {})
	})
}

// Subscriptions counts those that have had a NOTIFY, and not yet the last one.
func (a *Agent) Subscriptions() (n int) {
	a.locked(func() {
		for _, l := range a.lamps {
			if l.version > 0 && !l.ended {
				n++
			}
		}
	})
	return n
}

func (l *lamp) notify(m *sipmsg.Message) {
	if cseq, _ := m.CSeq(); int(cseq) > l.version {
		l.version, l.state = int(cseq), string(m.Body())
		l.ended = strings.HasPrefix(header(m, "Subscription-State"), "terminated")
	}
}

var inCall = regexp.MustCompile(`<state[^>]*>(trying|proceeding|early|confirmed)`)

// LitLamps returns the watched users who seem to be in a call.
func (a *Agent) LitLamps() (users []string) {
	a.locked(func() {
		for _, l := range a.lamps {
			if inCall.MatchString(l.state) {
				users = append(users, l.user)
			}
		}
	})
	return users
}
