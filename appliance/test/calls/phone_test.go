//go:build integration || soak

package calls

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/icholy/digest"

	"bellwether/appliance/test/e2e"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec"
)

// habits are what a phone insists on, as caller and as callee.
type habits struct {
	multipart bool // its SDP is the second part of the body
	reliable  bool // it requires 100rel, and has its answer only in a 183
	timer     bool // it has a session timer
	srtp      bool // it refuses plain RTP
	nat       bool // it names an address from which it does not send
	busy      bool
	away      bool // it rings, and does not answer
	info      bool // it allows INFO
	events    bool // it has telephone-event

	codec  string // its only one; "": PCMU
	pauses bool   // in its tone, which Opus would else take for background noise
}

// noOffer is the direction of a request without SDP.
const noOffer = ""

// phone answers requests by itself, and sends those that its test asks for.
type phone struct {
	habits
	t      *testing.T
	system *system
	user   string
	proxy  netip.AddrPort
	sip    *net.UDPConn
	addr   netip.AddrPort // as it names itself

	mu sync.Mutex
	audio
	inbox     []*sipmsg.Message // that the test has not taken
	responses map[string][]byte // the last one, by branch and method
	incoming  *dialog           // of the last INVITE that it accepted
	ringing   *sipmsg.Message   // the 200 that waits for the PRACK
	log       []byte
}

type dialog struct {
	callID, from, to, target string
	routes                   []string
	cseq                     uint32
}

func newPhone(t *testing.T, s *system, user string, h habits) *phone {
	p := &phone{habits: h, t: t, system: s, user: user, proxy: s.proxy, responses: map[string][]byte{}}
	p.key = []byte((rand.Text() + rand.Text())[:30])
	var err error
	p.out, err = newContext(p.key)
	must(t, err)
	p.pt = map[string]int{"G722": 9, "opus": 96}[h.codec]
	p.encoder, err = codec.NewEncoder(h.codecName(), codec.Narrowband)
	must(t, err)
	p.decoder, err = codec.NewDecoder(h.codecName(), codec.Narrowband)
	must(t, err)
	p.play(phoneHz)
	var wg sync.WaitGroup
	t.Cleanup(func() {
		if wg.Wait(); t.Failed() {
			t.Logf("the messages of %s:\n%s", user, p.log)
		}
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addr = netip.AddrPortFrom(s.newHost(), 5062)
	p.sip, p.socket = p.listen(&wg, p.addr.Port(), p.receiveSIP), p.listen(&wg, 5064, p.receiveRTP)
	if h.nat {
		p.addr = netip.AddrPortFrom(s.newHost(), p.addr.Port())
	}
	wg.Go(p.speak)
	return p
}

func (p *phone) locked(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fn()
}

func (p *phone) listen(wg *sync.WaitGroup, port uint16, receive func([]byte, netip.AddrPort)) *net.UDPConn {
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(p.addr.Addr(), port)))
	must(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close() })
	wg.Go(func() {
		for buf := make([]byte, 1<<16); ; {
			n, from, err := conn.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			p.locked(func() { receive(bytes.Clone(buf[:n]), from) })
		}
	})
	return conn
}

func (p *phone) write(raw []byte, to netip.AddrPort) {
	p.log = fmt.Appendf(p.log, "--> %s\n", raw)
	_, _ = p.sip.WriteToUDPAddrPort(raw, to) // else nothing answers
}

func header(m *sipmsg.Message, name string) string {
	return strings.Join(slices.Collect(m.Named(name)), ", ")
}

func contactOf(m *sipmsg.Message) string {
	contact, _ := sipmsg.ParseNameAddr(header(m, "Contact"))
	return contact.URI
}

func transactionOf(m *sipmsg.Message) string {
	via, _ := m.TopVia()
	_, method := m.CSeq()
	return via.Branch() + method
}

func (p *phone) complete(m *sipmsg.Message, b body, headers ...string) *sipmsg.Message {
	m.Set(sipmsg.Contact, fmt.Sprintf("<sip:%s@%s>", p.user, p.addr))
	if m.Set(sipmsg.Allow, "INVITE, ACK, CANCEL, BYE, OPTIONS, PRACK, UPDATE, REFER, NOTIFY"); p.timer {
		m.Set(sipmsg.Supported, "timer")
	}
	if p.info {
		m.Add(sipmsg.Allow, "INFO")
	}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		m.AddNamed(name, value)
	}
	m.SetBody(b.contentType, []byte(b.text))
	return m
}

func (p *phone) newDialog(user string) *dialog {
	return &dialog{callID: rand.Text(), from: "<" + aor(p.user) + ">;tag=" + rand.Text(), to: "<" + aor(user) + ">", target: aor(user)}
}

func (p *phone) newRequest(d *dialog, method string, cseq uint32, b body, headers ...string) *sipmsg.Message {
	lines := []string{
		fmt.Sprintf("Via: SIP/2.0/UDP %s;rport;branch=z9hG4bK%s", p.addr, rand.Text()), "Max-Forwards: 70",
		"From: " + d.from, "To: " + d.to, "Call-ID: " + d.callID, fmt.Sprint("CSeq: ", cseq, " ", method),
	}
	for _, route := range d.routes {
		lines = append(lines, "Route: "+route)
	}
	return p.complete(sipmsg.NewRequest(method, d.target), b, append(lines, headers...)...)
}

func (p *phone) send(m *sipmsg.Message) { p.locked(func() { p.write(m.Bytes(), p.proxy) }) }

// take removes the first message that matches from the inbox; nil if there is none.
func (p *phone) take(matches func(*sipmsg.Message) bool) (m *sipmsg.Message) {
	if i := slices.IndexFunc(p.inbox, matches); i >= 0 {
		m = p.inbox[i]
		p.inbox = slices.Delete(p.inbox, i, i+1)
	}
	return m
}

// receives waits for a request that has all the texts.
func (p *phone) receives(method string, texts ...string) (request *sipmsg.Message) {
	p.t.Helper()
	p.until(fmt.Sprintf("gets %s with %q", method, texts), func() bool {
		request = p.take(func(m *sipmsg.Message) bool { return m.Method() == method && containsAll(m.Bytes(), texts) })
		return request != nil
	})
	return request
}

// response waits for the next response to a request, which it retransmits.
func (p *phone) response(request *sipmsg.Message) (response *sipmsg.Message) {
	p.t.Helper()
	sent := time.Now()
	p.until("gets a response to "+request.Method(), func() bool {
		response = p.take(func(m *sipmsg.Message) bool { return m.Status() > 100 && transactionOf(m) == transactionOf(request) })
		if response == nil && time.Since(sent) > 2*time.Second {
			sent = time.Now()
			p.write(request.Bytes(), p.proxy)
		}
		return response != nil
	})
	return response
}

// request returns the final response. If that has no body, it gets that of a reliable one.
func (p *phone) request(d *dialog, method string, b body, headers ...string) *sipmsg.Message {
	p.t.Helper()
	p.locked(func() { d.cseq++ })
	request := p.newRequest(d, method, d.cseq, b, headers...)
	p.send(request)
	var early *sipmsg.Message
	for {
		m := p.response(request)
		if m.Status() < 300 && request.ToTag() == "" {
			d.to, d.target, d.routes = header(m, "To"), contactOf(m), slices.Collect(m.Elements(sipmsg.RecordRoute))
			slices.Reverse(d.routes)
		}
		if m.Status() >= 300 && method == "INVITE" {
			ack := p.newRequest(d, "ACK", d.cseq, body{})
			ack.Set(sipmsg.ViaHeader, header(request, "Via"))
			ack.Set(sipmsg.To, header(m, "To"))
			p.send(ack)
		}
		switch status := m.Status(); {
		case status < 200 && p.reliable && early == nil:
			early = m
			p.wants(p.request(d, "PRACK", body{}, "RAck: "+header(m, "RSeq")+" "+header(m, "CSeq")), 200)
		case status < 200:
		case (status == 401 || status == 407) && !bytes.Contains(request.Bytes(), []byte("Authorization: ")):
			return p.request(d, method, b, append(headers, p.credentials(request, m))...)
		case early != nil && len(m.Body()) == 0:
			m.SetBody(header(early, "Content-Type"), early.Body())
			return m
		default:
			return m
		}
	}
}

func (p *phone) credentials(request, refusal *sipmsg.Message) string {
	asks, answers := sipmsg.WWWAuthenticate, "Authorization: "
	if refusal.Status() == 407 {
		asks, answers = sipmsg.ProxyAuthenticate, "Proxy-Authorization: "
	}
	value, _ := refusal.Value(asks)
	challenge, err := digest.ParseChallenge(value)
	must(p.t, err)
	credentials, err := digest.Digest(challenge, digest.Options{Method: request.Method(), URI: request.RequestURI(), Username: p.user, Password: e2e.Password, Count: 1})
	must(p.t, err)
	return answers + credentials.String()
}

func (p *phone) wants(response *sipmsg.Message, status int, texts ...string) {
	p.t.Helper()
	if response.Status() != status || !containsAll(response.Bytes(), texts) {
		p.t.Fatalf("%s wants %d with %q, and got\n%s", p.user, status, texts, response.Bytes())
	}
}

// negotiate sends an INVITE or an UPDATE, applies the description in its 2xx, and acknowledges that.
func (p *phone) negotiate(d *dialog, method, direction string, headers ...string) *sipmsg.Message {
	p.t.Helper()
	var offer, answer body
	if direction != noOffer {
		p.locked(func() { offer = p.describe(direction) })
	}
	m := p.request(d, method, offer, headers...)
	if m.Status() >= 300 {
		return m
	}
	p.locked(func() {
		answered, err := p.apply(m)
		if must(p.t, err); direction == noOffer {
			answer = p.describe(answered)
		}
	})
	if cseq, _ := m.CSeq(); method == "INVITE" {
		p.send(p.newRequest(d, "ACK", cseq, answer))
	}
	return m
}

func (p *phone) dial(user string) *dialog {
	p.t.Helper()
	var headers, agreed []string
	if p.timer {
		headers, agreed = []string{"Session-Expires: 600"}, []string{"Session-Expires: 600;refresher="}
	}
	if p.reliable {
		headers = append(headers, "Require: 100rel")
	}
	d := p.newDialog(user)
	p.wants(p.negotiate(d, "INVITE", "sendrecv", headers...), 200, agreed...)
	return d
}

func (p *phone) press(d *dialog, key string) {
	p.t.Helper()
	p.wants(p.request(d, "INFO", body{"application/dtmf-relay", "Signal=" + key + "\r\nDuration=100\r\n"}), 200)
}

func (p *phone) hangUp(d *dialog) {
	p.t.Helper()
	p.wants(p.request(d, "BYE", body{}), 200)
}
