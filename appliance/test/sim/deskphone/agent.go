// Package deskphone is the phone of the test of chains, which also plays the provider. It has
// several calls, follows REFER and Replaces, sends its party's tone, and has the chain.Habits.
//
// It shares with the product only the parser of SIP messages and the codecs. It is as strict as
// the RFCs and the phones that it stands for, and collects complaints of what no phone should get.
//
// An Agent has one lock, which every exported method and every event takes.
package deskphone

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
)

const (
	sipPort = 5060
	// In bytes: the UDP payload of an Ethernet frame, and a first INVITE of pjsua or linphone.
	frameSize, inviteSize = 1472, 1100
)

// Config describes a phone, or the provider.
type Config struct {
	Machine  machine.Machine
	Name     string // of the phone in a script; "provider"
	Site     chain.Site
	Local    netip.Addr
	Router   netip.Addr     // the outer address of its NAT, if any
	Server   netip.AddrPort // the provider learns it from the REGISTER
	Domain   string
	Password string
	Tone     string // the source whose tone it sends, if not that of each party
	Trace    func(name string, sent bool, m *sipmsg.Message)
}

// Agent is a SIP user agent.
type Agent struct {
	cfg     Config
	habits  chain.Habits
	parties []*Party

	mu         sync.Mutex
	udp        machine.UDPConn
	tcp        *connection // nil while there is none
	addr       netip.AddrPort
	closed     bool
	clients    map[string]*client
	servers    map[string]*server
	lines      []*line // with a dialog or an INVITE, of all parties
	nextPort   uint16
	complaints []error
	refusals   []refusal
	loses      func(*sipmsg.Message) bool // see LoseAt

	written, received []string // by MESSAGE; see Lines

	registration dialog
	registered   bool
	disowned     bool             // its user is removed
	contact      string           // that is registered
	lamps        map[string]*lamp // by Call-ID
}

// Party is a phone's user, or somebody beyond the provider.
type Party struct {
	*Agent
	name  string
	slots []*line // its calls, the oldest first
}

// New opens an agent's socket. A phone registers.
func New(cfg Config) (*Agent, error) {
	a := &Agent{
		cfg: cfg, habits: cfg.Site[cfg.Name], addr: netip.AddrPortFrom(cfg.Local, sipPort), nextPort: 4000,
		clients: map[string]*client{}, servers: map[string]*server{}, lamps: map[string]*lamp{},
	}
	names := []string{cfg.Name}
	if a.isProvider() {
		names = chain.Outside
	}
	for _, name := range names {
		a.parties = append(a.parties, &Party{Agent: a, name: name})
	}
	if a.habits.Has("tcp") {
		go a.connect()
		return a, nil
	}
	var err error
	a.udp, err = a.listen(sipPort, func(raw []byte, from netip.AddrPort) { a.receive(raw, from, nil) })
	if err == nil && !a.isProvider() && !a.habits.Has("unregistered") {
		a.Register()
	}
	return a, err
}

func (a *Agent) isProvider() bool { return a.cfg.Name == "provider" }

// Party returns one of the agent's, or nil.
func (a *Agent) Party(name string) *Party {
	return first(a.parties, func(p *Party) bool { return p.name == name })
}

// User returns the party of a phone.
func (a *Agent) User() *Party { return a.parties[0] }

func first[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

// locked runs f unless the agent is closed.
func (a *Agent) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.closed {
		f()
	}
}

func (a *Agent) after(d time.Duration, f func()) { time.AfterFunc(d, func() { a.locked(f) }) }

// Close stops the agent without a word to anybody.
func (a *Agent) Close() {
	a.locked(func() {
		a.closed = true
		for _, l := range a.lines {
			l.close()
		}
		if a.udp != nil {
			_ = a.udp.Close() // nothing is buffered
		}
	})
}

func (a *Agent) complain(format string, args ...any) {
	a.complaints = append(a.complaints, fmt.Errorf("%s: %s", a.cfg.Name, fmt.Sprintf(format, args...)))
}

// refusal is that of a re-INVITE.
type refusal struct {
	at     time.Time
	status int
}

// Complaints returns what the agent has found wrong with its peers. A call may be lost at the times
// for which outage is true.
func (a *Agent) Complaints(outage func(time.Time) bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := slices.Clone(a.complaints)
	for _, r := range a.refusals {
		if !outage(r.at) {
			all = append(all, fmt.Errorf("%s: gets %d for a re-INVITE", a.cfg.Name, r.status))
		}
	}
	return errors.Join(all...)
}

func (a *Agent) listen(port uint16, receive func([]byte, netip.AddrPort)) (machine.UDPConn, error) {
	conn, err := a.cfg.Machine.BindUDP(netip.AddrPortFrom(a.cfg.Local, port))
	if err != nil {
		return nil, err
	}
	size := 1536
	if port == sipPort {
		size = 1 << 16
	}
	go func() {
		for buffer := make([]byte, size); ; {
			n, from, err := conn.ReadFromUDPAddrPort(buffer)
			if err != nil {
				return
			}
			a.locked(func() { receive(bytes.Clone(buffer[:n]), from) })
		}
	}()
	return conn, nil
}

// receive takes a message that has come over a connection, or for nil by UDP.
func (a *Agent) receive(raw []byte, from netip.AddrPort, over *connection) {
	if len(bytes.TrimSpace(raw)) == 0 {
		return
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		a.complain("gets a malformed message: %v", err)
		return
	}
	if a.lostOn(over, m) {
		return
	}
	a.cfg.Trace(a.cfg.Name, false, m)
	if over == nil && len(raw) > frameSize && isOrdinaryInvite(m) {
		a.complain("gets an INVITE of %d bytes, whose fragments its router drops:\n%s", len(raw), raw)
	}
	for name := range m.Headers() {
		if strings.HasPrefix(strings.ToLower(name), "bellwether-") || strings.EqualFold(name, "P-Charging-Vector") {
			a.complain("gets the private header %s", name)
		}
	}
	if m.IsRequest() {
		a.receiveRequest(m, from, over)
	} else {
		a.receiveResponse(m)
	}
}

func header(m *sipmsg.Message, name string) string {
	return strings.Join(slices.Collect(m.Named(name)), ", ")
}

func uriOf(address string) string {
	parsed, _ := sipmsg.ParseNameAddr(address) // else no request arrives
	return parsed.URI
}

// userPart returns that of the first URI in a text.
func userPart(text string) string {
	_, rest, _ := strings.Cut(text, ":")
	return rest[:strings.IndexAny(rest+"@", "@;>")]
}

func newID() string { return strings.ToLower(rand.Text()[:16]) }

// isOrdinaryInvite reports whether m is an INVITE without video, and with at most one of these: a
// diversion, as by a group; a transfer; an offer of SRTP.
func isOrdinaryInvite(m *sipmsg.Message) bool {
	body := string(m.Body())
	extras := strings.Count(body, "a=crypto:")
	for name := range m.Headers() {
		if slices.Contains([]string{"diversion", "referred-by", "replaces"}, strings.ToLower(name)) {
			extras++
		}
	}
	return m.Method() == "INVITE" && extras <= 1 && !strings.Contains(body, "m=video")
}
