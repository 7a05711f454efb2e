package cscftest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// TS 24.229 (§5.4.8): An emergency registration leaves the normal one alone, and gets no initial request.
func TestAnEmergencyRegistration(t *testing.T) {
	const instance = `;+sip.instance="<urn:gsma:imei:35-1>"`
	const normal, sos = "Contact: <sip:192.0.2.1:5060>", "Contact: <sip:192.0.2.77:5060;sos>"
	bearerOf := func(c *ims, p *cscftest.Phone) *cscftest.Phone {
		return c.NewPhone("a", "192.0.2.77:5060", p.IMPI, p.AOR)
	}
	for kind, params := range map[string]string{"an instance": instance, "a flow": instance + ";reg-id=1", "a plain contact": ""} {
		for _, end := range []string{"expires", "is removed"} {
			run(t, "that of "+kind+" "+end, func(t *testing.T, c *ims) {
				alice, bob := c.alice(), c.bob()
				bearer := bearerOf(c, alice)
				registered(bob)
				alice.Register(normal+params, "Supported: outbound")
				bearer.Register(sos+params+";expires=100", "Supported: outbound")
				reaches(bob, alice, aliceAOR)
				bearer.Silent()
				if got := values(alice.Register(normal+params, "Supported: outbound"), sipmsg.Contact); len(got) != 2 {
					t.Fatalf("got the contacts %q, want both", got)
				}
				accept(bearer, bob, bearer.Call("INVITE", bobAOR)).calleeHangsUp(bearer, bob)
				if end == "expires" {
					c.Sleep(110 * time.Second)
				} else {
					bearer.Register(sos+params+";expires=0", "Supported: outbound")
				}
				reaches(bob, alice, aliceAOR)
				reaches(alice, bob, bobAOR)
			})
		}
	}
	run(t, "it may have the address of the normal one", func(_ *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(bob)
		alice.Register(normal)
		for _, expires := range []string{"600", "0"} {
			alice.Register("Contact: <sip:192.0.2.1:5060;SOS>;expires=" + expires)
			reaches(bob, alice, aliceAOR)
			alice.Silent()
		}
	})
	run(t, "it outlasts the normal one, and callers then get 480", func(_ *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		bearer := bearerOf(c, alice)
		registered(bob)
		alice.Register(normal + instance)
		bearer.Register(sos + instance)
		alice.Register(normal + instance + ";expires=0")
		bob.Call("MESSAGE", aliceAOR)
		bob.Expect(480, "MESSAGE")
		reaches(bearer, bob, bobAOR)
	})
	run(t, "it displaces none of ten contacts", func(t *testing.T, c *ims) {
		var ten []string
		for i := range 10 {
			ten = append(ten, fmt.Sprintf("<sip:%d@192.0.2.1:5060>", i))
		}
		alice := c.alice()
		alice.Register("Contact: " + strings.Join(ten, ", "))
		if got := values(bearerOf(c, alice).Register(sos), sipmsg.Contact); len(got) != 11 {
			t.Errorf("got the contacts %q, want eleven", got)
		}
	})
}
