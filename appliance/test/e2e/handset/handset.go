// Package handset is a VoLTE phone that judges the P-CSCF's IPsec. Its ESP, UDP and TCP are those
// of Debian's kernel in qemu; its SIP (TS 24.229 §5.1, TS 33.203 §7) runs in the test. It needs root.
//
// It shares neither ESP nor the security headers' code with the product, and sends no media.
// It accepts every request with 200. Its methods are for the test's goroutine.
//
// It is strict: a message over the wrong SA, or that names the wrong port or transport, fails the
// test, which then prints the handset's last messages.
package handset

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/handset/agent"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/packaging/soak"
)

const (
	clearPort  = 5060
	serverPort = 7000 // the client ports follow it
)

// SYN is what a handset does with a connection to its protected server port.
type SYN int

// The answers to a SYN.
const (
	Accept SYN = iota
	Reset
	Ignore
)

// Config is a handset with its SIM.
type Config struct {
	IMSI, Domain string
	K, OPc       aka.Key
	Addr         netip.Addr     // in a /24 or /64
	PCSCF        netip.AddrPort // the unprotected port
	Offer        []Algorithms   // none: it registers without IPsec
	SYN          SYN
	Resend       time.Duration // a fixed interval of retransmissions, to measure an outage; 0: as RFC 3261
	Keep         bool          // its Via offers keep-alives (RFC 6223), as a Samsung's
	G711         bool          // it has PCMA beside AMR-WB
	Forgetful    bool          // it repeats no request over its next connection

	// These may be changed between requests.
	Preconditions bool             // as an iPhone, it supports them and calls with a=inactive; its bearer comes after the PRACK
	Transport     sipmsg.Transport // of its requests, whatever their size
	Padding       int              // bytes added to its SDP offers, and so to another handset's answers
}

// Handset is a phone that is switched on.
type Handset struct {
	Config
	Identity string // the default public identity, once registered

	t      testing.TB
	guest  *Guest
	sim    *aka.SIM
	write  func(agent.Packet) error
	outbox map[sipmsg.Transport]chan func() // apart, so that a slow connect holds up no datagram
	off    chan struct{}

	registration  dialog.Dialog
	offered       Endpoint
	authorization string
	routes        []string

	mu       sync.Mutex
	changed  *sync.Cond
	sets     []*Set
	current  *Set                       // nil: unprotected
	pending  map[string]*Transaction    // by branch
	answers  map[string]*sipmsg.Message // by branch and method
	calls    map[string]*Call           // incoming ones, by Call-ID
	inbox    []Message
	history  []string
	breaches []string
}

// New switches a handset on, until the test ends.
func (g *Guest) New(t testing.TB, c Config) *Handset {
	t.Helper()
	client := g.agent
	h := &Handset{
		Config: c, t: t, guest: g, sim: aka.NewSIM(c.K, c.OPc), off: make(chan struct{}),
		outbox:  map[sipmsg.Transport]chan func(){sipmsg.UDP: make(chan func(), 4096), sipmsg.TCP: make(chan func(), 4096)},
		write:   func(p agent.Packet) error { return client.Call("Agent.Send", p, nil) },
		pending: map[string]*Transaction{}, answers: map[string]*sipmsg.Message{}, calls: map[string]*Call{},
		offered: Endpoint{PortC: serverPort},
	}
	h.changed = sync.NewCond(&h.mu)
	temporary := "sip:" + h.IMPI()
	h.registration = newDialog(temporary, temporary)
	h.registration.Target = "sip:" + c.Domain

	subnet := "24"
	if c.Addr.Is6() {
		subnet = "64 nodad"
	}
	g.ip(t, "addr add dev eth0 %v/%s\n%s", c.Addr, subnet, blockClearText(h.at(serverPort)))
	g.handsets.Store(c.Addr, h)
	g.call(t, "ListenUDP", h.at(clearPort), nil)
	g.call(t, "ListenUDP", h.at(serverPort), nil)
	if c.SYN != Reset {
		g.call(t, "ListenTCP", agent.Listener{Local: h.at(serverPort), Deaf: c.SYN == Ignore}, nil)
	}
	for _, queue := range h.outbox {
		go h.drain(queue)
	}
	t.Cleanup(h.switchOff)
	return h
}

// IMPI returns the private identity (TS 23.003 §13.3).
func (c Config) IMPI() string { return c.IMSI + "@" + c.Domain }

func (h *Handset) at(port uint16) netip.AddrPort { return netip.AddrPortFrom(h.Addr, port) }

func newDialog(from, to string) dialog.Dialog {
	return dialog.Dialog{CallID: rand.Text(), From: "<" + from + ">", LocalTag: rand.Text()[:8], To: to, Target: to}
}

func (h *Handset) drain(queue chan func()) {
	for {
		select {
		case send := <-queue:
			send()
		case <-h.off:
			return
		}
	}
}

func (h *Handset) switchOff() {
	h.guest.handsets.CompareAndDelete(h.Addr, h)
	close(h.off)
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, breach := range h.breaches {
		h.t.Errorf("handset %v: %s", h.Addr, breach)
	}
	if h.t.Failed() {
		h.t.Logf("last messages of handset %v:\n%s", h.Addr, strings.Join(h.history[max(0, len(h.history)-30):], "\n"))
	}
}

func (h *Handset) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.changed.Broadcast()
	f()
}

// await waits until done, which runs under the lock, is true. A breach ends the test.
func (h *Handset) await(what string, done func() bool) {
	h.t.Helper()
	late := false
	defer time.AfterFunc(soak.HangTimeout, func() { h.locked(func() { late = true }) }).Stop()
	h.mu.Lock()
	defer h.mu.Unlock()
	for !done() {
		if late || len(h.breaches) > 0 {
			h.t.Fatalf("handset %v got no %s", h.Addr, what)
		}
		h.changed.Wait()
	}
}

// record adds a line to the history. It needs the lock.
func (h *Handset) record(direction string, p agent.Path, what string) {
	h.history = append(h.history, fmt.Sprintf("%s %v %d %s %v %s", time.Now().Format("15:04:05.000"), p.Transport, p.Local.Port(), direction, p.Remote, what))
}

func summary(m *sipmsg.Message) string {
	number, method := m.CSeq()
	text := fmt.Sprintf("%s %d of %.6s, %d bytes", method, number, m.CallID(), len(m.Bytes()))
	if m.IsRequest() {
		return text
	}
	return fmt.Sprintf("%d %s to %s", m.Status(), m.Reason(), text)
}
