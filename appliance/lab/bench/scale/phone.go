package scale

import (
	"fmt"
	"net/netip"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// phone is one that registers over UDP from an address of its own.
type phone struct {
	number int
	impi   string
	aor    string
	callID string
	at     netip.AddrPort
	flow   sipmsg.Flow
	cseq   int
}

func impiOf(n int) string { return fmt.Sprintf("49301%08d@%s", n, domain) }

func aorOf(n int) string { return "sip:" + impiOf(n) }

func newPhone(n int) *phone {
	at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), uint16(5060+n>>24))
	return &phone{
		number: n, impi: impiOf(n), aor: aorOf(n), callID: fmt.Sprintf("%08x-41d2-4c7b-9a52-0d3b6f1e%04x", n, n&0xffff), at: at,
		flow: sipmsg.Flow{Node: self, Transport: sipmsg.UDP, Local: netip.MustParseAddrPort("192.0.2.1:5060"), Remote: at},
	}
}

// register writes a REGISTER as common phones do, with credentials for a nonce if
// there is one.
func (p *phone) register(nonce string) []byte {
	p.cseq++
	auth := ""
	if nonce != "" {
		c := digest.Credentials{
			Username: p.impi, Realm: domain, Nonce: nonce, URI: "sip:" + domain, Algorithm: digest.MD5,
			QOP: "auth", CNonce: "4f1d2a86", NC: "00000001",
		}
		auth = fmt.Sprintf("Authorization: Digest username=%q, realm=%q, nonce=%q, uri=%q, algorithm=MD5, qop=auth, cnonce=%q, nc=%s, response=%q\r\n",
			c.Username, c.Realm, c.Nonce, c.URI, c.CNonce, c.NC, c.Expected("REGISTER", digest.HA1(digest.MD5, p.impi, domain, p.impi)))
	}
	return fmt.Appendf(nil, "REGISTER sip:%s SIP/2.0\r\n"+
		"Via: SIP/2.0/UDP %s;rport;branch=z9hG4bK%x.%d\r\n"+
		"Max-Forwards: 70\r\nFrom: <%s>;tag=%08x\r\nTo: <%s>\r\nCall-ID: %s\r\nCSeq: %d REGISTER\r\n"+
		"Contact: <sip:%s@%s>;+sip.instance=\"<urn:uuid:7d9fb2a4-0c1e-4b5a-8f36-%012x>\"\r\n"+
		"Expires: 3600\r\nSupported: path, gruu\r\nAllow: INVITE, ACK, BYE, CANCEL, OPTIONS, MESSAGE, UPDATE\r\nUser-Agent: phone\r\n%sContent-Length: 0\r\n\r\n",
		domain, p.at, p.number, p.cseq, p.aor, p.number, p.aor, p.callID, p.cseq, p.impi[:13], p.at, p.number, auth)
}

// nonceOf is that of a challenge for MD5.
func nonceOf(m *sipmsg.Message) string {
	for v := range m.Values(sipmsg.WWWAuthenticate) {
		if _, params, err := sipmsg.ParseAuth(v); err == nil {
			if algorithm, _ := params.Value("algorithm"); algorithm == string(digest.MD5) {
				nonce, _ := params.Value("nonce")
				return nonce
			}
		}
	}
	return ""
}

// subscribers are the users of numbers as an operator adds them: the password of
// each is its private identity.
func subscribers(from, to int) []state.Subscriber {
	out := make([]state.Subscriber, 0, to-from)
	for n := from; n < to; n++ {
		s := state.Subscriber{IMPI: impiOf(n), Realm: domain, Identities: []state.Identity{{URI: aorOf(n)}}, HA1: state.HA1{}, ShortHA1: state.HA1{}}
		for _, a := range []digest.Algorithm{digest.MD5, digest.SHA256} {
			s.HA1[string(a)] = digest.HA1(a, s.IMPI, domain, s.IMPI)
			s.ShortHA1[string(a)] = digest.HA1(a, strings.TrimSuffix(s.IMPI, "@"+domain), domain, s.IMPI)
		}
		out = append(out, s)
	}
	return out
}
