//go:build soak

package load

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

// host has the raw sockets of the phones at one address. One goroutine plays them all.
type host struct {
	addr, pcscf netip.Addr
	udp, esp    *net.IPConn
	buf         [8192]byte
}

// phone speaks UDP, and retransmits nothing. A failure panics.
type phone struct {
	*host
	access      string
	user        string
	port        uint16
	cseq        int
	credentials string

	keys     *packet.Keys // nil: in clear
	verify   string
	spi, seq uint32
}

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (p *phone) send(m *sipmsg.Message) {
	to := &net.IPAddr{IP: p.pcscf.AsSlice()}
	if p.keys == nil {
		check(p.udp.WriteToIP(packet.AppendUDP(nil, netip.AddrPortFrom(p.addr, p.port), netip.AddrPortFrom(p.pcscf, 5060), m.Bytes()), to))
		return
	}
	p.seq++
	datagram := packet.AppendUDP(nil, netip.AddrPortFrom(p.addr, p.port+1), netip.AddrPortFrom(p.pcscf, ipsec.ServerPort), m.Bytes())
	check(p.esp.WriteToIP(p.keys.Seal(nil, packet.Header{SPI: p.spi, Sequence: p.seq}, packet.UDP, datagram), to))
}

// expect returns the next request (status 0) or response of a transaction, and skips all else.
func (p *phone) expect(status int, of *sipmsg.Message) *sipmsg.Message {
	conn := p.udp
	if p.keys != nil {
		conn = p.esp
	}
	check(0, conn.SetReadDeadline(time.Now().Add(time.Minute)))
	for {
		n, _, err := conn.ReadFromIP(p.buf[:])
		segment, protocol := p.buf[:check(n, err)], byte(packet.UDP)
		if p.keys != nil {
			protocol, segment, _ = p.keys.Open(segment)
		}
		payload, ok := packet.UDPPayload(segment)
		if !ok || protocol != packet.UDP {
			continue
		}
		m := check(sipmsg.Parse(bytes.Clone(payload)))
		if _, method := m.CSeq(); m.CallID() == of.CallID() && method == of.Method() && m.Status() == status {
			return m
		}
		if m.Status() >= 300 {
			panic(string(payload))
		}
	}
}

func (p *phone) uri() string     { return "sip:" + p.user + "@" + domain }
func (p *phone) contact() string { return fmt.Sprintf("sip:%s@%s:%d", p.user, p.addr, p.port) }

func (p *phone) request(method, uri, to, callID string) *sipmsg.Message {
	if method != "ACK" {
		p.cseq++
	}
	m := sipmsg.NewRequest(method, uri)
	m.Add(sipmsg.ViaHeader, fmt.Sprintf("SIP/2.0/UDP %s:%d;branch=z9hG4bK%s", p.addr, p.port, rand.Text()))
	m.Add(sipmsg.MaxForwards, "70")
	m.Add(sipmsg.From, "<"+p.uri()+">;tag=1")
	m.Add(sipmsg.To, to)
	m.Add(sipmsg.CallID, callID)
	m.Add(sipmsg.CSeq, fmt.Sprint(p.cseq, " ", method))
	m.Add(sipmsg.Contact, "<"+p.contact()+">")
	if p.access == withIPsec && method != "ACK" {
		m.Add(sipmsg.Require, "sec-agree")
		m.Add(sipmsg.ProxyRequire, "sec-agree")
		if p.verify != "" {
			m.Add(sipmsg.SecurityVerify, p.verify)
		}
	}
	return m
}

func (p *phone) sendRegister(expires string, status int) *sipmsg.Message {
	m := p.request("REGISTER", "sip:"+domain, "<"+p.uri()+">", p.user)
	m.Add(sipmsg.Expires, expires)
	m.Add(sipmsg.Authorization, fmt.Sprintf(`Digest username="%s@%s", realm="%[2]s", uri="sip:%[2]s", %s`, p.user, domain, p.credentials))
	if p.access == withIPsec {
		m.Add(sipmsg.SecurityClient, fmt.Sprintf("ipsec-3gpp;alg=hmac-sha-1-96;ealg=aes-cbc;spi-c=%d;spi-s=%d;port-c=%[1]d;port-s=%d", p.port+1, p.port))
	}
	p.send(m)
	return p.expect(status, m)
}

func (p *phone) register() {
	p.credentials = `nonce="", response=""`
	challenge := p.sendRegister("3600", 401)
	v, _ := challenge.Value(sipmsg.WWWAuthenticate)
	_, params, _ := sipmsg.ParseAuth(v)
	c := digest.Credentials{URI: "sip:" + domain, Algorithm: digest.MD5, QOP: "auth", CNonce: "c", NC: "00000001"}
	c.Nonce, _ = params.Value("nonce")
	secret := password
	if p.access != withPassword {
		random, autn, _ := digest.OpenAKANonce(c.Nonce)
		r, _, err := aka.NewSIM(simKey, simKey).Challenge(random, autn)
		c.Algorithm, secret = digest.AKAv1MD5, string(check(r.RES, err))
		if p.access == withIPsec {
			server := check(ipsec.Choose(challenge.Elements(sipmsg.SecurityServer), ipsec.On))
			p.verify, _ = challenge.Value(sipmsg.SecurityServer)
			p.spi, p.keys = server.UE.SPIS, check(packet.NewKeys(ipsec.Set{Alg: server.Alg, Ealg: server.Ealg, CK: r.CK, IK: r.IK}))
		}
	}
	p.credentials = fmt.Sprintf(`nonce="%s", algorithm=%s, qop=auth, cnonce="c", nc=00000001, response="%s"`,
		c.Nonce, c.Algorithm, c.Expected("REGISTER", digest.HA1(digest.MD5, p.user+"@"+domain, domain, secret)))
	p.sendRegister("3600", 200)
}

// call is INVITE, 180, 200, ACK, BYE and 200.
func (p *phone) call(callee *phone) {
	sdp := fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio 4000 RTP/AVP 8\r\n", p.addr)
	invite := p.request("INVITE", callee.uri(), "<"+callee.uri()+">", rand.Text())
	invite.SetBody("application/sdp", sdp)
	p.send(invite)
	got := callee.expect(0, invite)
	for _, status := range []int{180, 200} {
		resp := got.Response(status, "", "2")
		resp.Set(sipmsg.RecordRoute, strings.Join(slices.Collect(got.Elements(sipmsg.RecordRoute)), ", "))
		if resp.Add(sipmsg.Contact, "<"+callee.contact()+">"); status == 200 {
			resp.SetBody("application/sdp", sdp)
		}
		callee.send(resp)
	}
	route := slices.Collect(p.expect(200, invite).Elements(sipmsg.RecordRoute))
	slices.Reverse(route)
	for _, method := range []string{"ACK", "BYE"} {
		m := p.request(method, callee.contact(), "<"+callee.uri()+">;tag=2", invite.CallID())
		m.Add(sipmsg.Route, strings.Join(route, ", "))
		p.send(m)
		got = callee.expect(0, m)
	}
	callee.send(got.Response(200, "", ""))
	p.expect(200, got)
}
