package cscftest_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

func TestAServerMeansTheHomeDomain(t *testing.T) {
	for _, server := range []string{"127.0.0.1", "127.0.0.2:5060", "[2001:db8::1]", "PBX.test"} {
		run(t, server, func(t *testing.T, c *ims) {
			alice, bob := c.NewPhone("a", "192.0.2.1:5060", "alice", "sip:alice@"+server), c.bob()
			registered(bob)
			register := func() *sipmsg.Message {
				m := alice.RegisterRequest()
				m.SetRequestURI("sip:" + server)
				alice.Send(m)
				return alice.Next()
			}
			alice.Challenged(register(), "MD5")
			if resp := register(); resp.Status() != 200 {
				t.Fatalf("REGISTER answered:\n%s", resp.Bytes())
			}
			call := accept(alice, bob, alice.Call("INVITE", "sip:bob@"+server))
			want(t, call.received, sipmsg.PAssertedIdentity, "<"+aliceAOR+">", "<tel:+4930111>")
			call.calleeHangsUp(alice, bob)
			reaches(bob, alice, aliceAOR)
			reaches(bob, alice, "sip:alice@"+server)
		})
	}
}

func TestLocalNumbersReachTheExtension(t *testing.T) {
	for _, identity := range []string{"sip:1002@ims.test", "tel:1002;phone-context=ims.test"} {
		run(t, identity, func(t *testing.T, c *ims) {
			c.Subscriber("ext", "sip:ext@ims.test", identity)
			alice, ext := c.alice(), c.NewPhone("b", "192.0.2.2:5060", "ext", "sip:ext@ims.test")
			registered(alice, ext)
			for _, uri := range []string{
				"sip:1002@ims.test", "sip:1002@ims.test;user=phone", "sip:10-02@127.0.0.1;user=phone",
				"sip:1002;phone-context=ims.test@ims.test;user=phone", "sip:1002;phone-context=pbx.test@pbx.test;user=phone",
				"tel:1002;phone-context=IMS.test", "tel:1002",
			} {
				reaches(alice, ext, uri)
			}
			invite := alice.Call("INVITE", "tel:1002")
			ringing := ext.Expect(0, "INVITE")
			ext.Answer(ringing, 180)
			alice.Expect(180, "INVITE")
			alice.Cancel(invite)
			ext.Answer(ext.Expect(0, "CANCEL"), 200)
			ext.Answer(ringing, 487)
			alice.Drain()
			alice.Call("MESSAGE", "tel:1002;phone-context=other.example")
			alice.Expect(404, "MESSAGE")
		})
	}
}

func TestRefusalsThatAHandsetActsOn(t *testing.T) {
	run(t, "an emergency number gets 380 with the Path, unless it is an extension", func(t *testing.T, c *ims) {
		c.Subscriber("ext", "sip:110@ims.test")
		alice, ext := c.alice(), c.NewPhone("b", "192.0.2.2:5060", "ext", "sip:110@ims.test")
		path := values(alice.Register(), sipmsg.Path)
		registered(ext)
		for _, uri := range []string{"tel:112", "sip:112@ims.test", "sip:112;phone-context=ims.test@ims.test;user=phone", "urn:service:sos"} {
			alice.Call("INVITE", uri)
			want(t, alice.Expect(380, "INVITE"), sipmsg.PAssertedIdentity, path...)
		}
		accept(alice, ext, alice.Call("INVITE", "tel:110"))
	})
	run(t, "the 504 for an S-CSCF that is down has the Path", func(t *testing.T, c *ims) {
		alice := c.alice()
		path := values(alice.Register(), sipmsg.Path)
		for _, g := range groups[state.SCSCF] {
			c.Isolate(g, true)
		}
		alice.Call("MESSAGE", bobAOR)
		c.Sleep(20 * time.Second)
		want(t, alice.Expect(504, "MESSAGE"), sipmsg.PAssertedIdentity, path...)
	})
	for _, header := range []string{"Require: sec-agree", "Proxy-Require: sec-agree"} {
		run(t, header+" gets 420", func(t *testing.T, c *ims) {
			alice := c.alice()
			alice.Send(alice.RegisterRequest(header, "Security-Client: ipsec-3gpp;alg=hmac-sha-1-96"))
			want(t, alice.Expect(420, "REGISTER"), sipmsg.Unsupported, "sec-agree")
			c.wantRefusal(t, "alice", "IPsec")
		})
	}
}

func overTLS(p *cscftest.Phone) *cscftest.Phone {
	p.Reconnect(p.Addr.String())
	p.Flow.Transport, p.Flow.Local = sipmsg.TLS, sipmsg.TLS.At(p.Flow.Local)
	return p
}

func TestSIPSReachesAPhoneOnlyOverTLS(t *testing.T) {
	run(t, "a callee on UDP does not ring", func(t *testing.T, c *ims) {
		alice, bob := overTLS(c.alice()), c.bob()
		registered(alice, bob)
		for _, method := range []string{"MESSAGE", "INVITE"} {
			m := alice.Call(method, "sips:bob@pbx.test")
			resp := alice.Expect(480, method)
			want(t, resp, sipmsg.Warning, `380 ims.test "SIPS Not Allowed"`)
			alice.AckRefusal(m, resp)
			bob.Silent()
		}
	})
	run(t, "a caller on UDP is refused", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), overTLS(c.bob())
		registered(alice, bob)
		alice.Call("INVITE", "sips:bob@ims.test")
		alice.Expect(403, "INVITE")
		bob.Silent()
		c.wantRefusal(t, "alice", "not over TLS")
	})
	run(t, "a callee on TLS rings, and the dialog stays on TLS", func(t *testing.T, c *ims) {
		alice, bob := overTLS(c.alice()), overTLS(c.bob())
		bob.Contact += `;+sip.instance="<urn:uuid:1>"`
		registered(alice, bob)
		call := accept(alice, bob, alice.Call("INVITE", "sips:bob@ims.test"))
		routes := values(call.ok, sipmsg.RecordRoute)
		for _, route := range []string{routes[0], routes[len(routes)-1]} {
			if !strings.HasPrefix(route, "<sips:") || !strings.HasSuffix(route, ":5061;lr>") {
				t.Errorf("Record-Route %s is no sips URI of the TLS port", route)
			}
		}
		clear := c.bob()
		clear.Contact = bob.Contact
		clear.Register("Call-ID: other", "CSeq: 9 REGISTER")
		alice.Send(alice.InDialog("INFO", call.invite, call.ok))
		alice.Expect(480, "INFO")
		clear.Silent()
	})
}
