package example

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"

	"bellwether/controller/machine/virtual"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

const (
	providerIP = "203.0.113.10"
	answerSDP  = "v=0\r\no=- 1 1 IN IP4 " + providerIP + "\r\ns=-\r\nc=IN IP4 " + providerIP + "\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n"
)

// Provider registers every account that has Password, and answers the calls of those without audio.
type Provider struct {
	accounts map[netip.Addr]string // by where they have registered

	mu   sync.Mutex
	last string
}

// NewProvider serves at the examples' address until the test ends.
func NewProvider(t *testing.T, network *virtual.Network) *Provider {
	t.Helper()
	address := netip.MustParseAddr(providerIP)
	host := network.AddHost(address)
	t.Cleanup(host.PowerOff)
	conn, err := host.Start("provider").ListenUDP(netip.AddrPortFrom(address, 5060))
	must(t, err)
	p := &Provider{accounts: map[netip.Addr]string{}}
	go func() {
		for {
			packet := make([]byte, 4096)
			n, from, err := conn.ReadFromUDPAddrPort(packet)
			if err != nil {
				return
			}
			if m, err := sipmsg.Parse(packet[:n]); err == nil && m.IsRequest() && m.Method() != "ACK" {
				_, _ = conn.WriteToUDPAddrPort(p.answer(m, from.Addr()).Bytes(), from) // the sender repeats its request
			}
		}
	}()
	return p
}

func (p *Provider) answer(m *sipmsg.Message, from netip.Addr) *sipmsg.Message {
	ok := m.Response(200, "OK", "provider")
	switch m.Method() {
	case "REGISTER":
		header, _ := m.Value(sipmsg.Authorization)
		c, err := digest.Parse(header)
		if err != nil || c.Response != c.Expected("REGISTER", digest.HA1(digest.MD5, c.Username, "provider", Password)) {
			challenge := m.Response(401, "Unauthorized", "provider")
			challenge.Add(sipmsg.WWWAuthenticate, `Digest realm="provider", nonce="1", qop="auth"`)
			return challenge
		}
		p.accounts[from] = c.Username
		ok.Add(sipmsg.Contact, m.Top(sipmsg.Contact))
	case "INVITE":
		if p.accounts[from] == "" {
			return m.Response(403, "Not Registered", "provider")
		}
		p.mu.Lock()
		p.last = fmt.Sprintf("account %s calls %s as %s", p.accounts[from], userOf(m.RequestURI()), userOf(m.URIIn(sipmsg.PAssertedIdentity)))
		if m.WithholdsIdentity() {
			p.last += ", withheld"
		}
		p.mu.Unlock()
		ok.Add(sipmsg.Contact, "<sip:"+providerIP+">")
		ok.SetBody("application/sdp", []byte(answerSDP))
	}
	return ok
}

func userOf(uri string) string {
	u, _ := sipmsg.ParseURI(uri) // then the call shows no number
	return u.User
}

// TakeCall returns the last call as "account USER calls NUMBER as NUMBER", and forgets it.
// If the caller is anonymous, ", withheld" follows.
func (p *Provider) TakeCall() (call string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	call, p.last = p.last, ""
	return call
}
