package bench

import (
	"fmt"
	"net"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// phone is what a subscriber's phone needs to speak; it does nothing by itself.
type phone struct {
	user  string
	at    string // its address and port
	from  []byte // has datagrams leave from there
	proxy net.Addr
	ha1   map[digest.Algorithm]string
}

// newPhone makes the phone with that number; each has an address of its own.
func newPhone(i, port int, proxy net.Addr) *phone {
	ip := net.IPv4(127, byte(64+i>>14), byte(i>>7&127), byte(1+i&127))
	p := &phone{user: fmt.Sprintf("u%06d", i), at: fmt.Sprintf("%v:%d", ip, port), from: source(ip), proxy: proxy, ha1: map[digest.Algorithm]string{}}
	for _, a := range digest.Algorithms {
		p.ha1[a] = digest.HA1(a, p.impi(), Domain, "password of "+p.user)
	}
	return p
}

func (p *phone) impi() string { return p.user + "@" + Domain }

// subscriber is what the cluster knows of the phone.
func (p *phone) subscriber() api.NewSubscriber {
	return api.NewSubscriber{
		IMPI: p.impi(), Realm: Domain, Identities: []api.Identity{{URI: "sip:" + p.impi()}},
		HA1: api.Credentials{MD5: p.ha1[digest.MD5], SHA256: p.ha1[digest.SHA256]},
	}
}

// answer is the Authorization header line for the first challenge of a 401 or 407 that
// the phone knows how to answer, "" if there is none.
func (p *phone) answer(m *sipmsg.Message, uri string) string {
	_, method := m.CSeq()
	header, name := sipmsg.WWWAuthenticate, "Authorization"
	if m.Status() == 407 {
		header, name = sipmsg.ProxyAuthenticate, "Proxy-Authorization"
	}
	for challenge := range m.Values(header) {
		_, params, err := sipmsg.ParseAuth(challenge)
		if err != nil {
			continue
		}
		value := func(name string) string { v, _ := params.Value(name); return v }
		c := digest.Credentials{
			Username: p.impi(), Realm: value("realm"), Nonce: value("nonce"), URI: uri,
			Algorithm: digest.Algorithm(strings.ToUpper(value("algorithm"))), QOP: "auth", CNonce: "0a4f113b", NC: "00000001",
		}
		ha1 := p.ha1[c.Algorithm]
		if ha1 == "" {
			continue
		}
		return fmt.Sprintf("%s: Digest username=\"%s\", realm=\"%s\", nonce=\"%s\", uri=\"%s\", algorithm=%s, qop=auth, cnonce=\"%s\", nc=%s, response=\"%s\"\r\n",
			name, c.Username, c.Realm, c.Nonce, c.URI, c.Algorithm, c.CNonce, c.NC, c.Expected(method, ha1))
	}
	return ""
}

// stale reports whether a challenge refuses only the nonce, as after a failover (RFC 7616 §3.3).
func stale(m *sipmsg.Message) bool {
	challenge, _ := m.Value(sipmsg.WWWAuthenticate)
	_, params, _ := sipmsg.ParseAuth(challenge)
	value, _ := params.Value("stale")
	return strings.EqualFold(value, "true")
}
