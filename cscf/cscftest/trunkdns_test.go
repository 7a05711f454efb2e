package cscftest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/routing/locate/locatetest"
	"bellwether/cscf/sipmsg"
)

// The SRV name for TLS is known only through NAPTR, and the provider also has UDP.
const (
	selectsTLS   = `provider.test. NAPTR 10 0 "s" "SIPS+D2T" "" secure.provider.test.`
	providerZone = `
secure.provider.test. SRV 0 0 5061 one.provider.test.
_sip._udp.provider.test. SRV 0 0 5060 one.provider.test.
_sip._udp.provider.test. SRV 1 0 5060 two.provider.test.
one.provider.test. A 198.51.100.1
two.provider.test. A 198.51.100.2
`
)

// useDNS restarts the IBCF and the S-CSCFs with a name server.
func (c *ims) useDNS(s *locatetest.Server, zone string) {
	s.Zone(zone)
	c.resolver = s.Resolver
	c.start(state.PCSCF, 0)
	c.start(state.SCSCF, 0)
	c.start(state.SCSCF, 1)
}

// failOverWithout lets a successor take the trunks, whose store lacks some records.
func (c *ims) failOverWithout(keys ...string) {
	for _, key := range keys {
		c.at(1).Store().Delete(1, key, nil)
	}
	c.at(1).Die()
	c.lives(successor, true, 1)
}

func TestADNSFailureNeverLeavesTLS(t *testing.T) {
	dns := locatetest.Start(t)
	const transport, lookup = "trunk-transport/t1", "trunk-transport/t1/lookup"
	for _, queries := range []string{"NAPTR", "SRV", "A", "AAAA", ""} {
		for _, fault := range locatetest.Faults {
			runTrunks(t, fmt.Sprint(queries, " ", fault), func(t *testing.T, c *ims) {
				c.useDNS(dns, selectsTLS+providerZone)
				alice, plain := c.alice(), c.trunk(1, state.Trunk{Server: "sip:provider.test"})
				secure := c.NewPhone("a", "198.51.100.1:5061", "", "")
				secure.Flow.Transport, secure.Flow.Local = sipmsg.TLS, sipmsg.TLS.At(secure.Flow.Local)
				registered(alice)
				call := func(after time.Duration) {
					t.Helper()
					c.Sleep(after)
					invite := alice.Call("INVITE", outside)
					wantText(t, rejects(secure, 486), "Via: SIP/2.0/TLS")
					isRefused(alice, invite, 486)
					plain.Silent()
				}
				call(0)
				dns.Fail(queries, fault)
				call(70 * time.Second)
				if check := c.trunkReport("").Trunks[0].Checks[0]; !strings.Contains(check.Detail, string(fault)) {
					t.Errorf("the check says %q", check.Detail)
				}
				// The whole store, that of an older release, and none.
				for _, lost := range [][]string{nil, {lookup}, {lookup, transport}} {
					c.failOverWithout(lost...)
					call(time.Second)
					call(15 * time.Second)
				}
			})
		}
	}
	for missing, zone := range map[string]string{"NAPTR": providerZone, "SRV": selectsTLS + "\nprovider.test. A 198.51.100.1"} {
		runTrunks(t, "a trunk with SRTP stays on TLS without "+missing+" records", func(t *testing.T, c *ims) {
			c.useDNS(dns, selectsTLS+providerZone)
			secure := c.NewPhone("a", "198.51.100.1:5061", "", "")
			secure.Flow.Transport, secure.Flow.Local = sipmsg.TLS, sipmsg.TLS.At(secure.Flow.Local)
			plain := c.trunk(1, state.Trunk{Server: "sip:provider.test", SRTP: true, ProbeSeconds: 30})
			secure.Answer(secure.Expect(0, "OPTIONS"), 200)
			dns.Zone(zone)
			c.Sleep(30 * time.Second)
			secure.Answer(secure.Expect(0, "OPTIONS"), 200)
			plain.Silent()
			if check := c.trunkReport("").Trunks[0].Checks[0]; check.OK || !strings.Contains(check.Detail, "--transport") {
				t.Errorf("the check is %+v", check)
			}
		})
	}
	runTrunks(t, "a new trunk with SRTP waits for NAPTR", func(t *testing.T, c *ims) {
		c.useDNS(dns, selectsTLS+providerZone)
		dns.Fail("NAPTR", locatetest.ServFail)
		alice, plain := c.alice(), c.trunk(1, state.Trunk{Server: "sip:provider.test", SRTP: true})
		registered(alice)
		c.wantState(t, "down", "--transport")
		isRefused(alice, alice.Call("INVITE", outside), 502)
		plain.Silent()
	})
	runTrunks(t, "a call before the first probe's response takes TLS, and an answer of DNS changes it", func(t *testing.T, c *ims) {
		c.useDNS(dns, selectsTLS+providerZone)
		alice, secure := c.alice(), c.NewPhone("a", "198.51.100.1:5061", "", "")
		secure.Flow.Transport, secure.Flow.Local = sipmsg.TLS, sipmsg.TLS.At(secure.Flow.Local)
		registered(alice)
		plain := c.trunk(1, state.Trunk{Server: "sip:provider.test", ProbeSeconds: 30})
		probe := secure.Expect(0, "OPTIONS")
		alice.Call("INVITE", outside)
		wantText(t, rejects(secure, 486), "Via: SIP/2.0/TLS")
		secure.Answer(probe, 200)
		dns.Zone(providerZone)
		c.Sleep(30 * time.Second)
		plain.Expect(0, "OPTIONS")
	})
}

func TestATrunkKeepsItsAddresses(t *testing.T) {
	dns, trunk := locatetest.Start(t), state.Trunk{Server: "sip:provider.test"}
	rings := func(c *ims, provider, bob *Phone) {
		registered(bob)
		c.incoming(state.Route{Users: []string{bob.AOR}})
		answers(provider, bob, provider.Call("INVITE", "sip:03055501000@127.0.0.1")).end(provider, bob)
	}
	runTrunks(t, "a target stays for as long as its query fails", func(_ *testing.T, c *ims) {
		c.useDNS(dns, providerZone)
		first := c.trunk(1, trunk)
		dns.Fail("A one.provider.test.", locatetest.ServFail)
		c.Sleep(70 * time.Minute)
		rings(c, first, c.bob())
	})
	runTrunks(t, "a former address of a pool may call for an hour, and gets no calls", func(_ *testing.T, c *ims) {
		c.useDNS(dns, "provider.test. A 198.51.100.1")
		bob, former, current := c.bob(), c.trunk(1, trunk), c.NewPhone("a", "198.51.100.2:5060", "", "")
		dns.Zone("provider.test. A 198.51.100.2")
		c.Sleep(58 * time.Minute)
		rings(c, former, bob)
		invite := bob.Call("INVITE", outside)
		rejects(current, 500)
		isRefused(bob, invite, 500)
		c.Sleep(4 * time.Minute)
		isRefused(former, former.Call("INVITE", "sip:03055501000@127.0.0.1"), 403)
	})
	for name, queries := range map[string]string{"a router drops NAPTR": "NAPTR", "only the hosts file has the PBX": ""} {
		runTrunks(t, name, func(t *testing.T, c *ims) {
			c.useDNS(dns, providerZone)
			dns.Hosts("198.51.100.1 provider.test")
			dns.Fail(queries, locatetest.Timeout)
			alice, pbx := c.alice(), c.trunk(1, trunk)
			registered(alice)
			c.Sleep(10 * time.Second)
			c.wantState(t, "up", "")
			answers(alice, pbx, alice.Call("INVITE", outside)).end(alice, pbx)
		})
	}
}

// RFC 3263 (§4.3): a request to an application server goes on to the next address.
func TestTheNextAddressOfAnApplicationServer(t *testing.T) {
	dns := locatetest.Start(t)
	for name, fail := range map[string]func(*ims, *Phone){
		"the first one is silent":      func(c *ims, p *Phone) { c.Sleep(2 * time.Second); p.Drain() },
		"the first one is unavailable": func(_ *ims, p *Phone) { rejects(p, 503) },
	} {
		run(t, name, func(_ *testing.T, c *ims) {
			c.useDNS(dns, providerZone)
			alice, bob, first := c.alice(), c.bob(), c.appServer(1)
			c.appServer(2).proxy(nil)
			registered(alice, bob)
			c.setCriteria("alice", criterion(1, "sip:provider.test", required, inviteMethod))
			invite := alice.Call("INVITE", bobsNumber)
			c.Sleep(300 * time.Millisecond)
			fail(c, first.Phone)
			c.converse(alice, bob, invite, bob.Expect(0, "INVITE"))
			invite = alice.Call("INVITE", bobsNumber)
			c.converse(alice, bob, invite, bob.Expect(0, "INVITE"))
			first.Silent()
			c.Sleep(time.Minute)
			alice.Call("INVITE", bobsNumber)
			first.Expect(0, "INVITE")
		})
	}
	run(t, "so does a third-party REGISTER", func(t *testing.T, c *ims) {
		c.useDNS(dns, providerZone)
		alice, first, second := c.alice(), c.appServer(1), c.appServer(2)
		c.setCriteria("alice", criterion(1, "sip:provider.test", required, registerMethod))
		registered(alice)
		c.Sleep(300 * time.Millisecond)
		first.Answer(first.Expect(0, "REGISTER"), 503)
		second.Answer(second.Expect(0, "REGISTER"), 200)
		c.wantCount(t, "third_party_register_failed", 0)
	})
}
