package p2p

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

const domain, password = "example.org", "secret"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var lastHost atomic.Uint32

// newAddress returns a loopback address of this process alone.
func newAddress() netip.Addr {
	return netip.AddrFrom4([4]byte{127, 128 | byte(os.Getpid()>>8), byte(os.Getpid()), byte(lastHost.Add(1))})
}

// node is a PN in this process.
type node struct {
	Client
	Settings
	stop func()
}

func newSettings(ring Ring, bootstrap string) Settings {
	return Settings{Ring: ring, Address: newAddress(), SIPPort: 15060, RingPort: 17500, Bootstrap: bootstrap}
}

func newDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "pn") // short enough for a socket
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// start runs a directory's PN, a new one if there are settings.
func start(t *testing.T, dir string, s *Settings) *node {
	t.Helper()
	return startOn(t, Node{Dir: dir, Machine: machineOf(t)}, s)
}

func startOn(t *testing.T, n Node, s *Settings) *node {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan Settings, 1), make(chan error, 1)
	n.Log, n.Ready = slog.New(slog.NewTextHandler(t.Output(), nil)), func(s Settings) { ready <- s }
	go func() {
		if s == nil {
			ended <- n.Run(ctx)
		} else {
			ended <- n.Create(ctx, *s)
		}
	}()
	select {
	case err := <-ended:
		cancel()
		t.Fatal(err)
		return nil
	case s := <-ready:
		stop := sync.OnceFunc(func() { cancel(); must(t, <-ended) })
		t.Cleanup(stop)
		return &node{Client{n.Dir, n.Machine}, s, stop}
	}
}

// newRing starts PNs that have subscribers.
func newRing(t *testing.T, size int, users ...string) (all []*node) {
	ring, err := NewRing(domain, []string{"pbx.example.org"})
	must(t, err)
	founder := newSettings(ring, "")
	founder.CA = true
	for all = []*node{start(t, newDir(t), &founder)}; len(all) < size; {
		all = append(all, start(t, newDir(t), settingsOf(t, all[0].newToken(t))))
	}
	for i, user := range users {
		_, err := all[i%size].SetPassword(t.Context(), user, password)
		must(t, err)
	}
	return all
}

// phone is a socket that speaks SIP message by message.
type phone struct {
	t        *testing.T
	user     string
	password string
	udp      machine.UDPConn
	server   netip.AddrPort
	contact  string // host:port that it claims
	cseq     int
	seen     map[string]bool
}

// newPhone returns a phone of a PN. One behind a NAT claims another address than it has.
func newPhone(t *testing.T, user string, server *node, behindNAT bool) *phone {
	udp, err := machineOf(t).ListenUDP(net.ListenConfig{}, "udp", netip.AddrPortFrom(newAddress(), 0))
	must(t, err)
	t.Cleanup(func() { must(t, udp.Close()) })
	p := &phone{t: t, user: user, password: password, udp: udp, server: server.SIP(), contact: udp.LocalAddr().String(), seen: map[string]bool{}}
	if behindNAT {
		p.contact = "192.168.1.20:5060"
	}
	return p
}

// request makes a request. A header replaces the usual one of its name.
func (p *phone) request(method, uri string, headers ...string) *sipmsg.Message {
	p.cseq += 2
	m := sipmsg.NewRequest(method, uri)
	m.Add(sipmsg.ViaHeader, p.via())
	m.Add(sipmsg.MaxForwards, "70")
	m.Add(sipmsg.From, fmt.Sprintf("<sip:%s@%s>;tag=%s", p.user, domain, p.user))
	m.Add(sipmsg.To, "<"+uri+">")
	m.Add(sipmsg.CallID, rand.Text())
	m.Add(sipmsg.CSeq, fmt.Sprint(p.cseq, " ", method))
	m.Add(sipmsg.Contact, fmt.Sprintf("<sip:%s@%s>", p.user, p.contact))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if m.RemoveNamed(name); value != "" {
			m.AddNamed(name, value)
		}
	}
	return m
}

func (p *phone) via() string { return "SIP/2.0/UDP " + p.contact + ";branch=z9hG4bK" + rand.Text() }

// send leaves Content-Length out, as a phone may over UDP.
func (p *phone) send(m *sipmsg.Message) {
	m.Remove(sipmsg.ContentLength)
	_, err := p.udp.WriteToUDPAddrPort(m.Bytes(), p.server)
	must(p.t, err)
}

// receive returns the next message that is no retransmission, no 100 and no keep-alive.
func (p *phone) receive() *sipmsg.Message {
	p.t.Helper()
	must(p.t, p.udp.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for {
		b := make([]byte, sipmsg.MaxSize)
		n, from, err := p.udp.ReadFromUDPAddrPort(b)
		must(p.t, err)
		m, err := sipmsg.Parse(b[:n])
		must(p.t, err)
		if _, ok := m.Value(sipmsg.ContentLength); !ok {
			p.t.Errorf("a phone on a connection could not read\n%s", b[:n])
		}
		if m.IsRequest() {
			p.server = from
		}
		if text := string(b[:n]); !p.seen[text] && m.Status() != 100 && m.Method() != "OPTIONS" {
			p.seen[text] = true
			return m
		}
	}
}

// expect receives a request of a method or a response of a status.
func (p *phone) expect(want any) *sipmsg.Message {
	p.t.Helper()
	m := p.receive()
	if want != m.Method() && want != m.Status() {
		p.t.Fatalf("%s wants %v, and got\n%s", p.user, want, m.Bytes())
	}
	return m
}

// authorized sends a request, and returns it with the answer to its challenge.
func (p *phone) authorized(m *sipmsg.Message) *sipmsg.Message {
	p.t.Helper()
	status, challenge, answer := 407, sipmsg.ProxyAuthenticate, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		status, challenge, answer = 401, sipmsg.WWWAuthenticate, sipmsg.Authorization
	}
	<-time.After(time.Millisecond) // many nonces of one millisecond would be stale
	p.send(m)
	value, _ := p.expect(status).Value(challenge)
	_, params, err := sipmsg.ParseAuth(value)
	must(p.t, err)
	c := digest.Credentials{Username: p.user, Realm: domain, URI: m.RequestURI(), Algorithm: digest.MD5, QOP: "auth", CNonce: "c", NC: "00000001"}
	c.Nonce, _ = params.Value("nonce")
	m = m.Clone()
	cseq, _ := m.CSeq()
	m.Set(sipmsg.CSeq, fmt.Sprint(cseq+1, " ", m.Method()))
	m.Set(sipmsg.ViaHeader, p.via())
	m.Set(answer, fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri=%q, qop=auth, cnonce="c", nc=00000001, response=%q`,
		c.Username, c.Realm, c.Nonce, c.URI, c.Expected(m.Method(), digest.HA1(digest.MD5, p.user, domain, p.password))))
	return m
}

// call sends a request with credentials.
func (p *phone) call(method, uri string, headers ...string) *sipmsg.Message {
	p.t.Helper()
	m := p.authorized(p.request(method, uri, headers...))
	p.send(m)
	return m
}

func (p *phone) register(status int, headers ...string) *sipmsg.Message {
	p.t.Helper()
	p.call("REGISTER", "sip:"+domain, append([]string{fmt.Sprintf("To: <sip:%s@%s>", p.user, domain)}, headers...)...)
	return p.expect(status)
}

func (p *phone) respond(m *sipmsg.Message, status int) {
	resp := m.Response(status, "", p.user)
	resp.Add(sipmsg.PAssertedIdentity, "<sip:boss@example.org>")
	for route := range m.Values(sipmsg.RecordRoute) {
		resp.Add(sipmsg.RecordRoute, route)
	}
	p.send(resp)
}

// reaches sends a MESSAGE to a URI, and returns it as the other phone gets it.
func (p *phone) reaches(other *phone, uri string, headers ...string) *sipmsg.Message {
	p.t.Helper()
	p.call("MESSAGE", uri, headers...)
	m := other.expect("MESSAGE")
	other.respond(m, 200)
	p.expect(200)
	return m
}
