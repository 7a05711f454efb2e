package p2p

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const outsider = "+49891234567"

// operator runs the commands of the dial plan at a PN.
type operator struct {
	*api.Client
	t  *testing.T
	at *node
}

func operate(t *testing.T, n *node) operator {
	c, err := n.Admin(t.Context())
	must(t, err)
	return operator{c, t, n}
}

func (o operator) set(name, value string) {
	o.t.Helper()
	_, err := o.Set(o.t.Context(), name, value)
	must(o.t, err)
}

func (o operator) route(routes ...api.Route) {
	o.t.Helper()
	_, err := o.PutRoutes(o.t.Context(), api.RouteChange{Routes: routes})
	must(o.t, err)
}

// provider adds a trunk with a route for all public numbers, and returns its far end.
func (o operator) provider(name string, edit func(*api.TrunkSettings)) *phone {
	o.t.Helper()
	far, s := newPhone(o.t, name, o.at, false), api.DefaultTrunk()
	if s.Name, s.Server, s.ProbeSeconds, s.Number = name, far.contact, 0, "+4930555000"; edit != nil {
		edit(&s)
	}
	_, err := o.PutTrunk(o.t.Context(), api.TrunkChange{Settings: s})
	must(o.t, err)
	o.route(api.Route{Match: "any", Trunk: name})
	o.awaitTrunk(name, "up") // until then its address is not known, and its calls are refused
	return far
}

func (o operator) change(name string, edit func(*api.TrunkSettings)) {
	o.t.Helper()
	trunk, err := o.Trunk(o.t.Context(), name)
	must(o.t, err)
	edit(&trunk.TrunkSettings)
	_, err = o.PutTrunk(o.t.Context(), api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true})
	must(o.t, err)
}

// explains waits until the explanation of a call, with its steps and warnings, matches a pattern.
func (o operator) explains(q api.RouteQuery, pattern string) {
	o.t.Helper()
	eventually.NoError(o.t, soak.HangTimeout, func() error {
		e, err := o.Explain(o.t.Context(), q)
		for _, s := range e.Steps {
			e.Text += "|" + s.Text
		}
		if text := e.Text + "|" + strings.Join(e.Warnings, "|"); err != nil || !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("%+v is explained as %q, %v; want %q", q, text, err, pattern)
		}
		return nil
	})
}

func (o operator) awaitTrunk(name, state string) {
	o.t.Helper()
	eventually.NoError(o.t, soak.HangTimeout, func() error {
		if trunk, err := o.Trunk(o.t.Context(), name); err != nil || trunk.State != state {
			return fmt.Errorf("the trunk is %+v, %v", trunk, err)
		}
		return nil
	})
}

func number(n string) string { return "sip:" + n + "@" + domain }

// answer sends a 200 that forms a dialog.
func (p *phone) answer(invite *sipmsg.Message, sdp string) {
	ok := invite.Response(200, "", p.user)
	for route := range invite.Values(sipmsg.RecordRoute) {
		ok.Add(sipmsg.RecordRoute, route)
	}
	ok.Add(sipmsg.Contact, "<sip:"+p.contact+">")
	ok.SetBody("application/sdp", []byte(sdp))
	p.send(ok)
}

// refuses answers the next INVITE with a status, and returns it.
func (p *phone) refuses(status int) *sipmsg.Message {
	p.t.Helper()
	invite := p.expect("INVITE")
	p.respond(invite, status)
	p.expect("ACK")
	return invite
}

// ring sends a provider's INVITE.
func (p *phone) ring(called, sdp string) {
	m := p.request("INVITE", "sip:"+called+"@"+p.server.String(), "From: <sip:"+outsider+"@provider.test>;tag=out")
	m.SetBody("application/sdp", []byte(sdp))
	p.send(m)
}

// mediaEnd is the RTP socket of a phone.
type mediaEnd struct{ *net.UDPConn }

func (p *phone) listenRTP() (mediaEnd, string) {
	host := p.udp.LocalAddr().(*net.UDPAddr).IP
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: host})
	must(p.t, err)
	p.t.Cleanup(func() { must(p.t, c.Close()) })
	return mediaEnd{c}, fmt.Sprintf("v=0\r\no=- 1 1 IN IP4 %[1]v\r\ns=-\r\nc=IN IP4 %[1]v\r\nt=0 0\r\nm=audio %d RTP/AVP 0\r\n", host, c.LocalAddr().(*net.UDPAddr).Port)
}

// isHeardBy sends RTP to the address in a message until the other end gets it.
func (e mediaEnd) isHeardBy(t *testing.T, other mediaEnd, m *sipmsg.Message) {
	t.Helper()
	found := regexp.MustCompile(`(?s)c=IN IP4 (\S+).*m=audio (\d+)`).FindSubmatch(m.Body())
	port, _ := strconv.Atoi(string(found[2]))
	to, packet := netip.AddrPortFrom(netip.MustParseAddr(string(found[1])), uint16(port)), make([]byte, 172)
	packet[0] = 0x80
	eventually.NoError(t, soak.HangTimeout, func() error {
		packet[3]++
		_, err := e.WriteToUDPAddrPort(packet, to)
		must(t, err)
		must(t, other.SetReadDeadline(time.Now().Add(20*time.Millisecond)))
		_, err = other.Read(make([]byte, 1500))
		return err
	})
}

func TestAPNCallsOutAndIsCalled(t *testing.T) {
	ring := newRing(t, 2, "1001", "1002", "8001")
	here, there := operate(t, ring[0]), operate(t, ring[1])
	here.set("dial.country", "DE")
	here.set("dial.no_emergency_calls", string(ring[1].Peer())) // it has a phone and no trunk
	acme := here.provider("acme", nil)
	alice, bob := newPhone(t, "1001", ring[0], false), newPhone(t, "1002", ring[1], false)
	alice.register(200)
	bob.register(200)
	_, err := mediaserver.Admin{Store: ring[0].Client, Domain: domain}.SetMailbox(t.Context(), "1001", api.MailboxChange{})
	must(t, err)
	there.explains(api.RouteQuery{Number: "0891234567"}, "refused with 404.*trunk acme at PN .* is not shared;")
	there.route(api.Route{Match: "+4930555001", Users: []string{"1001"}}, api.Route{Match: "+4930555009", Users: []string{"1001", "1002"}},
		api.Route{Match: "+4930555008", Voicemail: "1001"}, api.Route{Match: "+493066*", Subscribers: true, Strip: 6}, api.Route{Match: "8", Trunk: "acme"})
	for _, did := range []string{"+4930555001", "+4930555009", "+4930555008", "+4930661002"} {
		here.explains(api.RouteQuery{Number: did, FromTrunk: "acme"}, `is accepted\|[^|]*sip:100[^|]*\|$`)
	}
	here.explains(api.RouteQuery{Number: "8001"}, "stays in the ring: sip:8001")
	here.explains(api.RouteQuery{Number: "8002"}, "trunk acme as 8002")

	t.Run("an outgoing call has a caller id and audio, and outlives a restart", func(t *testing.T) {
		near, offer := alice.listenRTP()
		far, answer := acme.listenRTP()
		m := alice.request("INVITE", number("0891234567"), "Bellwether-Trunk: ;sos")
		m.SetBody("application/sdp", []byte(offer))
		alice.send(alice.authorized(m))
		invite := acme.expect("INVITE")
		if !strings.HasPrefix(invite.RequestURI(), "sip:"+outsider+"@") || !strings.Contains(header(invite, "P-Asserted-Identity"), "+4930555001") || header(invite, "Record-Route") != "" {
			t.Errorf("the provider gets\n%s", invite.Bytes())
		}
		acme.answer(invite, answer)
		ok := alice.expect(200)
		if strings.Contains(string(ok.Bytes()), "Bellwether-") {
			t.Errorf("the phone gets\n%s", ok.Bytes())
		}
		alice.acknowledge(ok)
		acme.expect("ACK")
		near.isHeardBy(t, far, ok)
		far.isHeardBy(t, near, invite)

		ring[0].stop()
		ring[0] = start(here.t, ring[0].Dir, nil)
		acme.send(inDialog(acme, "BYE", "sip:"+ring[0].SIP().String(), invite.Response(200, "", acme.user), false))
		alice.respond(alice.expect("BYE"), 200)
		acme.expect(200)
	})

	t.Run("the class decides, and a subscriber wins over a route", func(*testing.T) {
		alice.dial(number("00442079460000"))
		alice.expect(403)
		alice = newPhone(t, "1001", ring[0], false)
		alice.dial(number("8001"))
		alice.expect(480)
		_, err := there.SetCaller(t.Context(), api.CallerChange{User: "1001", Class: "international"})
		must(t, err)
		here.explains(api.RouteQuery{Number: "00442079460000", From: "1001"}, "is allowed")
	})

	t.Run("a DID rings in another branch, or reaches a mailbox", func(*testing.T) {
		far, offer := acme.listenRTP()
		near, answer := bob.listenRTP()
		acme.ring("+4930661002", offer)
		invite := bob.expect("INVITE")
		if !strings.Contains(header(invite, "From"), outsider) || strings.Contains(string(invite.Bytes()), "Bellwether-") {
			t.Errorf("the phone gets\n%s", invite.Bytes())
		}
		bob.answer(invite, answer)
		ok := acme.expect(200)
		target := acme.acknowledge(ok)
		bob.expect("ACK")
		far.isHeardBy(t, near, ok)
		near.isHeardBy(t, far, invite)
		acme.send(inDialog(acme, "BYE", target, ok, true))
		bob.respond(bob.expect("BYE"), 200)
		acme.expect(200)

		acme.ring("+4930555008", offer)
		acme.answeredByMedia()
		acme.ring("+4930555007", offer)
		acme.expect(404)
	})
}

func TestWhichBranchsTrunkACallTakes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "1001", "1002")
		north, south := operate(t, ring[0]), operate(t, ring[1])
		north.set("dial.country", "DE")
		first := north.provider("first", nil)
		south.explains(api.RouteQuery{Number: "110"}, "refused with 380.*not shared for emergency calls")
		// dial has a new phone call, so that no refusal is retransmitted to it.
		dial := func(n string) *phone {
			p := newPhone(t, "1002", ring[1], false)
			p.dial(n)
			return p
		}
		public := number("0891234567")
		dial(public).expect(404)
		dial(number("110")).expect(380)

		north.change("first", func(s *api.TrunkSettings) { s.Share = true })
		south.explains(api.RouteQuery{Number: "0891234567"}, "trunk first at PN")
		dial("urn:service:sos").expect(380)
		bob := dial(public)
		first.answer(first.expect("INVITE"), offer)
		ok := bob.expect(200)
		target := bob.acknowledge(ok)
		first.expect("ACK")
		bob.send(inDialog(bob, "BYE", target, ok, true))
		first.respond(first.expect("BYE"), 200)
		bob.expect(200)

		own := south.provider("own", nil)
		bob = dial(public)
		own.refuses(503)
		first.refuses(486)
		bob.expect(486)
		bob = dial(public)
		own.refuses(404)
		bob.expect(404)
		bob = dial(number("112"))
		own.refusesAll(404, "112", "110")
		bob.expect(404)

		north.change("first", func(s *api.TrunkSettings) { s.Share, s.ShareEmergency = false, true })
		south.explains(api.RouteQuery{Number: "112"}, `\|trunk own as 112.*\|trunk first at PN`)
		bob = dial("urn:service:sos")
		own.refusesAll(404, "112", "110")
		first.refusesAll(486, "112", "110")
		bob.expect(486)

		north.set("dial.emergency_corrections", "help=1221,marine=124124")
		south.explains(api.RouteQuery{Number: "1221"}, "is a help line")
		if all, err := south.ListEmergencyNumbers(t.Context()); err != nil || !strings.Contains(fmt.Sprint(all), "{1221 [help]  true}") {
			t.Errorf("the numbers are %v, %v", all, err)
		}
		for uri, sent := range map[string][]string{
			"urn:service:sos.police": {"110", "112"}, "urn:service:sos.marine": {"124124", "112", "110"}, number("1221"): {"1221"},
		} {
			bob = dial(uri)
			own.refusesAll(503, sent...)
			first.refusesAll(486, sent...)
			bob.expect(486)
		}

		// Alone, and after a restart.
		newPhone(t, "1002", ring[1], false).register(200)
		for _, n := range ring {
			n.stop()
		}
		ring[1] = start(t, ring[1].Dir, nil)
		bob = dial(number("112"))
		own.answer(own.expect("INVITE"), offer)
		bob.expect(200)
		south.awaitTrunk("first", "unknown")
		south.awaitTrunk("own", "up")
		_, err := south.RemoveTrunk(t.Context(), api.TrunkRemoval{Name: "own", Force: true})
		must(t, err)
		dial(number("112")).expect(380)
	})
}

func TestRingGroupsTransitAndManyRoutes(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "1002")
		north, south := operate(t, ring[0]), operate(t, ring[1])
		north.set("dial.country", "DE")
		acme := north.provider("acme", func(s *api.TrunkSettings) { s.Share = true })
		pbx, s := newPhone(t, "pbx", ring[1], false), api.DefaultTrunk()
		s.Name, s.Server, s.ProbeSeconds, s.PN = "pbx", pbx.contact, 0, "192.0.2.1:7500"
		if _, err := north.PutTrunk(t.Context(), api.TrunkChange{Settings: s}); err == nil || !strings.Contains(err.Error(), "not a PN") {
			t.Errorf("a trunk is added at no PN: %v", err)
		}
		s.PN = string(ring[1].Peer())
		_, err := north.PutTrunk(t.Context(), api.TrunkChange{Settings: s})
		must(t, err)
		routes := []api.Route{{Match: "+4930555009", Users: []string{"1001", "1002"}}, {Match: "any", FromTrunk: "pbx", Trunk: "acme"}}
		for i := range 2000 {
			routes = append(routes, api.Route{Match: fmt.Sprint("+44", 1_000_000+i), Trunk: "acme"})
		}
		north.route(routes...)
		eventually.NoError(t, soak.HangTimeout, func() error {
			if page, err := south.Routes(t.Context(), "", "", 1); err != nil || page.Total != len(routes)+1 || !strings.Contains(fmt.Sprint(page.Warnings), "emergency calls of PN "+s.PN) {
				return fmt.Errorf("the other PN has %+v, %v", page, err)
			}
			return nil
		})
		south.awaitTrunk("pbx", "up")
		pbx.ring("0891234567", offer)
		acme.refuses(486)
		pbx.expect(486)

		alice, bob := newPhone(t, "1001", ring[0], false), newPhone(t, "1002", ring[1], false)
		alice.register(200)
		bob.register(200)
		acme.ring("+4930555009", offer)
		ringing := alice.expect("INVITE")
		alice.respond(ringing, 180)
		acme.expect(180)
		bob.answer(bob.expect("INVITE"), offer)
		acme.expect(200)
		alice.expect("CANCEL")
	})
}

func TestATrunkRegistersOverTCPAndTLS(t *testing.T) {
	n := newRing(t, 1, "1001")[0]
	o := operate(t, n)
	for transport, prefix := range map[string]string{"tcp": "7", "tls": "8"} {
		host := newAddress()
		certificate, ca := selfSigned(t, host)
		l, err := net.Listen("tcp", netip.AddrPortFrom(host, 0).String())
		must(t, err)
		if transport == "tls" {
			l = tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{certificate}})
		}
		t.Cleanup(func() { must(t, l.Close()) })
		s := api.DefaultTrunk()
		s.Name, s.Server, s.Proxy, s.Transport, s.User, s.Register = transport, "provider.test", l.Addr().String(), transport, "account", true
		if transport == "tls" {
			s.CA = ca
		}
		_, err = o.PutTrunk(t.Context(), api.TrunkChange{Settings: s, Password: new(password)})
		must(t, err)
		c, err := l.Accept()
		must(t, err)
		must(t, c.SetDeadline(time.Now().Add(soak.HangTimeout)))
		var framer sipmsg.Framer
		answer := func(method string, status int, headers ...string) *sipmsg.Message {
			t.Helper()
			unit, raw, err := framer.Next()
			for b := make([]byte, 4096); unit != sipmsg.Whole; unit, raw, err = framer.Next() {
				n, errRead := c.Read(b)
				must(t, errors.Join(err, errRead))
				framer.Push(b[:n])
			}
			m, err := sipmsg.Parse(bytes.Clone(raw))
			if must(t, err); m.Method() != method {
				t.Fatalf("the provider wants %s, and gets\n%s", method, raw)
			}
			resp := m.Response(status, "", "provider")
			for _, h := range headers {
				name, value, _ := strings.Cut(h, ": ")
				resp.AddNamed(name, value)
			}
			_, err = c.Write(resp.Bytes())
			must(t, err)
			return m
		}
		answer("OPTIONS", 200)
		answer("REGISTER", 401, `WWW-Authenticate: Digest realm="provider.test", nonce="1"`)
		if m := answer("REGISTER", 200); !strings.Contains(header(m, "Authorization"), `username="account"`) {
			t.Errorf("the provider gets\n%s", m.Bytes())
		}
		o.awaitTrunk(transport, "up")
		o.route(api.Route{Match: prefix, Trunk: transport})
		alice := newPhone(t, "1001", n, false)
		alice.dial(number(prefix + "1"))
		answer("INVITE", 486)
		alice.expect(486)
		must(t, c.Close())
	}
}

// selfSigned returns the certificate of a server, and its PEM.
func selfSigned(t *testing.T, host netip.Addr) (tls.Certificate, string) {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{host.AsSlice()}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// refusesAll refuses an INVITE to each number, in this order.
func (p *phone) refusesAll(status int, numbers ...string) {
	p.t.Helper()
	for _, number := range numbers {
		if invite := p.refuses(status); !strings.HasPrefix(invite.RequestURI(), "sip:"+number+"@") {
			p.t.Errorf("want a call to %s, got\n%s", number, invite.Bytes())
		}
	}
}
