//go:build integration || soak

package ring

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

// phone is one flow to a PN, over which a test sends and reads single messages.
type phone struct {
	t         *testing.T
	user      string
	login     string // the digest user name
	password  string
	transport string
	contact   string // URI
	conn      net.Conn
	framer    sipmsg.Framer
	seen      map[string]bool
}

func (o *office) newPhone(t *testing.T, user string, host netns.Namespace, transport string, pn netip.Addr) *phone {
	p := &phone{t: t, user: user, login: user, password: e2e.Password, transport: transport, seen: map[string]bool{}}
	var err error
	host.Do(t, func() {
		if transport == "TLS" {
			p.conn, err = tls.Dial("tcp", pn.String()+":5061", &tls.Config{RootCAs: o.roots, ServerName: domain})
		} else {
			p.conn, err = net.Dial(strings.ToLower(transport), pn.String()+":5060")
		}
	})
	must(t, err)
	conn := p.conn
	t.Cleanup(func() { _ = conn.Close() })
	p.contact = fmt.Sprintf("sip:%s@%v", user, p.conn.LocalAddr())
	return p
}

func (p *phone) aor() string { return "sip:" + p.user + "@" + domain }

func (p *phone) via() string {
	return fmt.Sprintf("SIP/2.0/%s %v;rport;branch=z9hG4bK%s", p.transport, p.conn.LocalAddr(), rand.Text())
}

// request makes a request. A header replaces the usual one of its name, or removes it if it is empty.
func (p *phone) request(method, uri string, headers ...string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, uri)
	for _, h := range append([]string{
		"Via: " + p.via(), "Max-Forwards: 70", "From: <" + p.aor() + ">;tag=" + p.user, "To: <" + uri + ">",
		"Call-ID: " + rand.Text(), "CSeq: 1 " + method, "Contact: <" + p.contact + ">", "Content-Length: 0",
	}, headers...) {
		name, value, _ := strings.Cut(h, ": ")
		if m.RemoveNamed(name); value != "" {
			m.AddNamed(name, value)
		}
	}
	return m
}

func (p *phone) write(m *sipmsg.Message) {
	p.t.Helper()
	_, err := p.conn.Write(m.Bytes())
	must(p.t, err)
}

// read returns the next message that is no retransmission, no 100 and no keep-alive.
func (p *phone) read() *sipmsg.Message {
	p.t.Helper()
	must(p.t, p.conn.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for {
		unit, raw, err := p.framer.Next()
		must(p.t, err)
		if unit != sipmsg.Whole {
			b := make([]byte, sipmsg.MaxSize)
			n, err := p.conn.Read(b)
			must(p.t, err)
			p.framer.Push(b[:n])
			continue
		}
		m, err := sipmsg.Parse(slices.Clone(raw))
		must(p.t, err)
		if !p.seen[string(raw)] && m.Status() != 100 && m.Method() != "OPTIONS" {
			p.seen[string(raw)] = true
			return m
		}
	}
}

// expect reads a request of a method or a response of a status.
func (p *phone) expect(want any) *sipmsg.Message {
	p.t.Helper()
	m := p.read()
	if want != m.Method() && want != m.Status() {
		p.t.Fatalf("%s wants %v, and got\n%s", p.user, want, m.Bytes())
	}
	return m
}

// send sends a request, and again with the answer to its challenge.
func (p *phone) send(m *sipmsg.Message) {
	p.t.Helper()
	status, challenge, answer := 407, sipmsg.ProxyAuthenticate, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		status, challenge, answer = 401, sipmsg.WWWAuthenticate, sipmsg.Authorization
	}
	p.write(m)
	value, _ := p.expect(status).Value(challenge)
	_, params, err := sipmsg.ParseAuth(value)
	must(p.t, err)
	c := digest.Credentials{Username: p.login, Realm: domain, URI: m.RequestURI(), Algorithm: digest.MD5, QOP: "auth", CNonce: "c", NC: "00000001"}
	c.Nonce, _ = params.Value("nonce")
	cseq, _ := m.CSeq()
	m.Set(sipmsg.CSeq, fmt.Sprint(cseq+1, " ", m.Method()))
	m.Set(sipmsg.ViaHeader, p.via())
	m.Set(answer, fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri=%q, qop=auth, cnonce="c", nc=00000001, response=%q`,
		c.Username, c.Realm, c.Nonce, c.URI, c.Expected(m.Method(), digest.HA1(digest.MD5, p.login, domain, p.password))))
	p.write(m)
}

// register returns the URIs of the contacts in the response.
func (p *phone) register(status int, headers ...string) (contacts []string) {
	p.t.Helper()
	p.send(p.request("REGISTER", "sip:"+domain, append([]string{"To: <" + p.aor() + ">", "Expires: 3600"}, headers...)...))
	for element := range p.expect(status).Elements(sipmsg.Contact) {
		a, err := sipmsg.ParseNameAddr(element)
		must(p.t, err)
		contacts = append(contacts, a.URI)
	}
	return contacts
}

// accept reads a request and answers 200.
func (p *phone) accept(method string) *sipmsg.Message {
	p.t.Helper()
	m := p.expect(method)
	ok := m.Response(200, "", p.user)
	ok.Add(sipmsg.Contact, "<"+p.contact+">")
	for route := range m.Values(sipmsg.RecordRoute) {
		ok.Add(sipmsg.RecordRoute, route)
	}
	p.write(ok)
	return m
}

// dialog is the state of a call, for either side.
type dialog struct {
	invite, ok *sipmsg.Message // as the callee and the caller got them
	cseq       uint32
}

// calls sends an INVITE, which the other phone answers, and the ACK.
func (p *phone) calls(other *phone, invite *sipmsg.Message) *dialog {
	p.t.Helper()
	p.send(invite)
	d := &dialog{invite: other.accept("INVITE"), ok: p.expect(200)}
	d.cseq, _ = d.ok.CSeq()
	d.send(p, "ACK", other)
	return d
}

// send has a request of the dialog reach the other phone, and its 200 come back.
func (d *dialog) send(p *phone, method string, other *phone) {
	p.t.Helper()
	from, _ := d.ok.Value(sipmsg.From)
	to, _ := d.ok.Value(sipmsg.To)
	routes := slices.Collect(d.ok.Elements(sipmsg.RecordRoute))
	if slices.Reverse(routes); d.ok.FromTag() != p.user {
		from, to, routes = to, from, slices.Collect(d.invite.Elements(sipmsg.RecordRoute))
	}
	if method != "ACK" {
		d.cseq++
	}
	p.write(p.request(method, other.contact,
		"From: "+from, "To: "+to, "Call-ID: "+d.ok.CallID(), fmt.Sprint("CSeq: ", d.cseq, " ", method), "Route: "+strings.Join(routes, ", ")))
	if method == "ACK" {
		other.expect(method)
		return
	}
	other.accept(method)
	p.expect(200)
}
