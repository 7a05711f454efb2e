package cscftest_test

import (
	"strings"
	"testing"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// registerOverTLS registers a phone over a new TLS connection.
func registerOverTLS(p *Phone) *Phone {
	p.Reconnect(p.Addr.String())
	p.Flow.Transport = sipmsg.TLS
	p.Contact = "<sip:" + p.Addr.String() + ";transport=tls>"
	registered(p)
	return p
}

// RFC 3261 (§16.6 step 4): every Record-Route of a request for a sips URI is a sips
// URI, and the dialog follows that route set in both directions.
func TestRouteSetOfASIPSCall(t *testing.T) {
	run(t, "ACK and BYE", func(t *testing.T, c *ims) {
		alice, bob := registerOverTLS(c.alice()), registerOverTLS(c.bob())
		invite := alice.Request("INVITE", "sips:bob@ims.test")
		ok := connect(alice, bob, invite)
		routes := values(ok, sipmsg.RecordRoute)
		if n := strings.Count(strings.Join(routes, ""), "<sips:"); n != 4 || len(routes) != 4 {
			t.Errorf("Record-Route %q, want four sips URIs", routes)
		}
		sendBye(bob, alice, invite, ok)
		c.wantRecords(t, "200 sips:bob@ims.test sip:bob@ims.test 0")
	})
}

// RFC 5630 (§5.3): the caller gets the Warning of a callee without TLS, unless a
// phone with TLS has answered.
func TestWarningOfASIPSCall(t *testing.T) {
	run(t, "no phone has TLS", func(t *testing.T, c *ims) {
		alice, bob := registerOverTLS(c.alice()), c.bob()
		registered(bob)
		invite := alice.Call("INVITE", "sips:bob@ims.test")
		refusal := alice.Expect(480, "INVITE")
		if warning, _ := refusal.Value(sipmsg.Warning); !strings.HasPrefix(warning, "380 ") {
			t.Errorf("Warning %q, want 380", warning)
		}
		alice.AckRefusal(invite, refusal)
		bob.Silent()
	})
	run(t, "the phone with TLS is busy", func(t *testing.T, c *ims) {
		alice, plain := registerOverTLS(c.alice()), c.bob()
		registered(plain)
		secure := registerOverTLS(c.NewPhone("b", "192.0.2.22:5060", "bob", plain.AOR))
		invite := alice.Call("INVITE", "sips:bob@ims.test")
		decline(alice, secure, invite, secure.Expect(0, "INVITE"), 486)
		plain.Silent()
	})
}
