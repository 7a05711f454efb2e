package cscftest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// RFC 5626 (§5.1, §5.3): a phone with two connections rings once, over the newer one, or over the
// other if the newer one has closed.
func TestFlowsOfAPhone(t *testing.T) {
	// flows registers two connections of bob's only phone; the second is newer.
	flows := func(t *testing.T, c *ims, secure ...string) (first, second *Phone) {
		for i, id := range []string{"1", "2"} {
			addr := []string{"192.0.2.11:40011", "192.0.2.11:40012"}[i]
			p := c.NewPhone([]string{"a", "b"}[i], addr, "bob", "sip:bob@ims.test")
			if p.Reconnect(addr); slices.Contains(secure, id) {
				p.Flow.Transport = sipmsg.TLS
			}
			p.Contact = `<sip:bob@10.0.0.7;transport=tcp;ob>;+sip.instance="<urn:uuid:1>";reg-id=` + id
			resp := p.Register("Supported: path, outbound", "Call-ID: flow"+id)
			if got := slices.Collect(resp.Elements(sipmsg.Require)); !slices.Equal(got, []string{"outbound"}) {
				t.Errorf("Require %q", got)
			}
			if path, _ := resp.Value(sipmsg.Path); !strings.Contains(path, ";ob") {
				t.Errorf("Path %s", path)
			}
			c.Sleep(time.Second)
			first, second = second, p
		}
		return first, second
	}
	lose := func(c *ims, phones ...*Phone) {
		c.Lose(func(to transaction.Peer, m *sipmsg.Message) bool {
			return slices.ContainsFunc(phones, func(p *Phone) bool { return to.Flow == p.Flow })
		})
	}
	run(t, "it rings once, over the newest", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		first, second := flows(t, c)
		invite := alice.Call("INVITE", "sip:bob@ims.test")
		second.Answer(second.Expect(0, "INVITE"), 486)
		second.Expect(0, "ACK")
		alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
		first.Silent()
	})
	run(t, "where that is gone it rings over the other one, and its call goes on there", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		first, second := flows(t, c)
		lose(c, second)
		began := time.Now()
		invite := alice.Call("INVITE", "sip:bob@ims.test")
		first.Silent()
		c.ended(second)
		in := first.Expect(0, "INVITE")
		ok := first.Answer(in, 200)
		alice.Expect(200, "INVITE")
		alice.Send(alice.InDialog("ACK", invite, ok))
		first.Expect(0, "ACK")
		first.Send(first.InDialog("INFO", in, ok))
		alice.Answer(alice.Expect(0, "INFO"), 200)
		first.Expect(200, "INFO")
		alice.Send(alice.InDialog("BYE", invite, ok))
		first.Answer(first.Expect(0, "BYE"), 200)
		alice.Expect(200, "BYE")
		if d := time.Since(began); d > time.Second {
			t.Errorf("it took %v", d)
		}
	})
	run(t, "a call goes on over the other one when its own is gone", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		first, second := flows(t, c)
		invite := alice.Call("INVITE", "sip:bob@ims.test")
		ok := second.Answer(second.Expect(0, "INVITE"), 200)
		alice.Expect(200, "INVITE")
		lose(c, second)
		alice.Send(alice.InDialog("BYE", invite, ok))
		c.ended(second)
		first.Answer(first.Expect(0, "BYE"), 200)
		alice.Expect(200, "BYE")
	})
	run(t, "a call over TLS does not go on in the clear", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		first, second := flows(t, c, "2")
		invite := alice.Call("INVITE", "sip:bob@ims.test")
		ok := second.Answer(second.Expect(0, "INVITE"), 200)
		alice.Expect(200, "INVITE")
		lose(c, second)
		alice.Send(alice.InDialog("BYE", invite, ok))
		c.ended(second)
		c.Sleep(10 * time.Second)
		first.Silent()
	})
	run(t, "no flow is left: 480 at once", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		first, second := flows(t, c)
		lose(c, first, second)
		req := alice.Call("INVITE", "sip:bob@ims.test")
		c.ended(second)
		c.ended(first)
		alice.AckRefusal(req, alice.Expect(480, "INVITE"))
	})
}
