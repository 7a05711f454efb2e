package cscftest

import (
	"fmt"
	"net/netip"

	"github.com/icholy/digest"

	"bellwether/cscf/sipmsg"
)

// Rebind makes a UDP phone's packets come from another address, as when its NAT has
// forgotten the mapping. The phone's Via and Contact stay. Nothing reaches the phone
// at the address before.
func (p *Phone) Rebind(addr string) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	delete(p.c.phones, p.Flow.Remote)
	p.Flow.Remote = netip.MustParseAddrPort(addr)
	p.c.phones[p.Flow.Remote] = p
}

// Authorized returns a request anew, with the next CSeq and the answer to the first
// challenge of its 407 (RFC 3261 §22.3).
func (p *Phone) Authorized(req, resp *sipmsg.Message, password string) *sipmsg.Message {
	p.c.t.Helper()
	v, _ := resp.Value(sipmsg.ProxyAuthenticate)
	challenge, err := digest.ParseChallenge(v)
	if err != nil {
		p.c.t.Fatalf("%q: %v", v, err)
	}
	cred, err := digest.Digest(challenge, digest.Options{
		Method: req.Method(), URI: req.RequestURI(), Username: p.IMPI, Password: password, Count: 1, Cnonce: "c",
	})
	if err != nil {
		p.c.t.Fatal(err)
	}
	m := req.Clone()
	via, _ := m.TopVia()
	via.Params = via.Params.With("branch", via.Branch()+"a")
	m.ReplaceTop(sipmsg.ViaHeader, via.String())
	n, _ := m.CSeq()
	p.cseq++
	m.Set(sipmsg.CSeq, fmt.Sprintf("%d %s", n+1, m.Method()))
	m.Set(sipmsg.ProxyAuthorization, cred.String())
	return m
}

// SendChallenged sends a request that must be answered 407, and then the request with
// the phone's credentials, which it returns.
func (p *Phone) SendChallenged(req *sipmsg.Message) *sipmsg.Message {
	p.c.t.Helper()
	p.Send(req)
	resp := p.Expect(407, req.Method())
	if req.Method() == "INVITE" {
		p.AckRefusal(req, resp)
	}
	m := p.Authorized(req, resp, p.IMPI)
	p.Send(m)
	return m
}
