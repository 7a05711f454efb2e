package cscftest_test

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
)

// zone gives every name two addresses, or times out.
type zone struct{ down atomic.Bool }

func (*zone) LookupNAPTR(context.Context, string) ([]locate.NAPTR, error) { return nil, nil }

func (*zone) LookupSRV(context.Context, string) ([]*net.SRV, error) { return nil, nil }

func (*zone) LookupHosts(string) []netip.Addr { return nil }

func (z *zone) LookupIP(ctx context.Context, _ string) ([]netip.Addr, error) {
	if z.down.Load() {
		<-ctx.Done()
		return nil, &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	}
	return []netip.Addr{netip.MustParseAddr("198.51.100.1"), netip.MustParseAddr("198.51.100.2")}, nil
}

func (c *ims) wantState(t *testing.T, want, cause string) {
	t.Helper()
	if s := c.trunkReport("").Trunks[0]; s.State != want || !strings.Contains(s.Cause, cause) {
		t.Errorf("the trunk is %s (%s), want %s (%s)", s.State, s.Cause, want, cause)
	}
}

func grants(t *testing.T, registrar *Phone, headers ...string) *sipmsg.Message {
	t.Helper()
	registrar.Answer(registrar.Expect(0, "REGISTER"), 401, "WWW-Authenticate: "+trunkChallenge)
	m := registrar.Expect(0, "REGISTER")
	if !knowsPassword(m, sipmsg.Authorization) {
		t.Error("wrong credentials")
	}
	registrar.Answer(m, 200, headers...)
	return m
}

func TestTrunkRegistration(t *testing.T) {
	account := state.Trunk{User: "account", Password: "secret", Register: true}
	const contact = "Contact: <sip:account@127.0.0.1:5060;line=t1>"
	runTrunks(t, "it is refreshed, taken over and removed", func(t *testing.T, c *ims) {
		registrar := c.trunk(1, account)
		registrar.Answer(registrar.Expect(0, "REGISTER"), 423, "Min-Expires: 600")
		wantText(t, grants(t, registrar, contact+";expires=60"), contact, "Expires: 600")
		c.wantState(t, "up", "")
		c.Sleep(29 * time.Second)
		registrar.Silent()
		c.Sleep(time.Second)
		grants(t, registrar)
		c.at(1).Die()
		c.lives(successor, true, 1)
		c.Sleep(200 * time.Millisecond)
		wantText(t, grants(t, registrar), contact)
		c.Apply(state.PutTrunk(state.Trunk{Name: "t1", Server: "sip:198.51.100.7"}))
		c.trunkReport("")
		wantText(t, grants(t, registrar), contact, "Expires: 0")
	})
	runTrunks(t, "a wrong password is tried ever more rarely, and at once by a test", func(t *testing.T, c *ims) {
		registrar := c.trunk(1, account)
		first := registrar.Expect(0, "REGISTER")
		var requests atomic.Int32
		challenge := func(m *sipmsg.Message) {
			requests.Add(1)
			registrar.Post(registrar.Response(m, 401, "WWW-Authenticate: "+trunkChallenge))
		}
		registrar.Hear(challenge)
		challenge(first)
		c.Sleep(time.Hour)
		if c.wantState(t, "down", "check the user and the password"); requests.Load() != 16 {
			t.Errorf("%d requests in an hour", requests.Load())
		}
		registrar.Hear(nil)
		c.trunkReport("t1")
		grants(t, registrar)
		c.wantState(t, "up", "")
	})
}

func TestTrunkProbes(t *testing.T) {
	runTrunks(t, "a trunk that is down is tried last", func(t *testing.T, c *ims) {
		alice, first, second := c.alice(), c.trunk(1, state.Trunk{ProbeSeconds: 30}), c.trunk(2, state.Trunk{})
		registered(alice)
		c.Sleep(4 * time.Second)
		c.wantState(t, "down", "does not answer OPTIONS")
		first.Drain()
		invite := alice.Call("INVITE", outside)
		first.Silent()
		rejects(second, 500)
		answers(alice, first, invite).end(alice, first)
		first.Hear(func(m *sipmsg.Message) { first.Post(first.Response(m, 404)) })
		c.Sleep(10 * time.Second)
		c.wantState(t, "up", "")
	})
	runTrunks(t, "the servers of a name are tried in turn, also while DNS times out", func(t *testing.T, c *ims) {
		c.dns.down.Store(true)
		alice, first, second := c.alice(), c.trunk(1, state.Trunk{Server: "sip:provider.test"}), c.NewPhone("a", "198.51.100.2:5060", "", "")
		registered(alice)
		c.Sleep(5 * time.Second)
		c.wantState(t, "down", "timeout")
		isRefused(alice, alice.Call("INVITE", outside), 502)
		c.dns.down.Store(false)
		c.Sleep(10 * time.Second)
		c.dns.down.Store(true)
		c.at(1).Die()
		c.lives(successor, true, 1)
		c.Sleep(time.Minute)
		invite := alice.Call("INVITE", outside)
		rejects(first, 503)
		answers(alice, second, invite).end(alice, second)
	})
}
