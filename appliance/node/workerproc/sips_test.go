package workerproc

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// RFC 3261 (§26.2.2): by routing method two, no message of a call to a sips URI
// goes between workers as a datagram.
func TestASIPSCallGoesByLinks(t *testing.T) {
	apart(t, state.MethodTwo, func(t *testing.T, c *two) {
		p, alice, bob := c.group("p1"), flowAt("n1", 1), flowAt("n1", 2)
		for i, flow := range []*sipmsg.Flow{&alice, &bob} {
			flow.Transport, flow.Conn, flow.Local = sipmsg.TLS, uint64(i+1), netip.MustParseAddrPort("192.0.2.101:5061")
		}
		if err := errors.Join(c.register("alice", p, alice), c.register("bob", p, bob)); err != nil {
			t.Fatal(err)
		}
		if len(c.lan.took()) == 0 {
			t.Fatal("the registrations did not go by method two")
		}
		// exchange sends a phone's message and returns the one that a phone must receive.
		exchange := func(from sipmsg.Flow, raw []byte, method string, status int) *sipmsg.Message {
			t.Helper()
			got := c.send(p, from, raw, 100*time.Millisecond)
			m := find(got, method, status)
			if m == nil {
				t.Fatalf("no %s %d among %v after\n%s", method, status, statuses(got), raw)
			}
			return m
		}
		initial := func(method, callID string) []byte {
			raw := request(alice, method, callID, "Contact: <sip:alice@"+alice.Remote.String()+">")
			raw = bytes.Replace(raw, []byte("SIP/2.0/UDP"), []byte("SIP/2.0/TLS"), 1)
			return bytes.Replace(raw, []byte(method+" sip:ims.test"), []byte(method+" sips:bob@ims.test"), 1)
		}

		rings := exchange(alice, initial("INVITE", "cancelled"), "INVITE", 0)
		exchange(bob, rings.Response(180, "", "b").Bytes(), "INVITE", 180)
		cancel := exchange(alice, initial("CANCEL", "cancelled"), "CANCEL", 0)
		c.send(p, bob, cancel.Response(200, "", "b").Bytes(), 0)
		exchange(bob, rings.Response(487, "", "b").Bytes(), "INVITE", 487)

		message := exchange(alice, initial("MESSAGE", "text"), "MESSAGE", 0)
		exchange(bob, message.Response(200, "", "b").Bytes(), "MESSAGE", 200)

		rings = exchange(alice, initial("INVITE", "call"), "INVITE", 0)
		ok := rings.Response(200, "", "b")
		routes := strings.Join(slices.Collect(rings.Elements(sipmsg.RecordRoute)), ", ")
		ok.Add(sipmsg.RecordRoute, routes)
		k := talk{c, alice, exchange(bob, ok.Bytes(), "INVITE", 200)}
		exchange(alice, k.request("ACK"), "ACK", 0)
		sleep(time.Minute)
		exchange(bob, ok.Bytes(), "INVITE", 200) // a retransmission that meets no transaction
		info := request(bob, "INFO", "call", "Route: "+routes)
		info = bytes.Replace(info, []byte("tag=a\r\nTo: <sip:alice@ims.test>"), []byte("tag=b\r\nTo: <sip:alice@ims.test>;tag=a"), 1)
		exchange(alice, exchange(bob, info, "INFO", 0).Response(200, "", "").Bytes(), "INFO", 200)
		exchange(bob, exchange(alice, k.request("BYE"), "BYE", 0).Response(200, "", "").Bytes(), "BYE", 200)

		if got := c.lan.took(); len(got) > 0 {
			t.Errorf("workers sent datagrams: %q", got)
		}
	})
}
