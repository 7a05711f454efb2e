package workerproc

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// apart runs a story in a bubble with one kind of worker on each node.
func apart(t *testing.T, method string, story func(t *testing.T, c *two)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newTwo(t, dir, method)
		c.beginWith("n1", config.Worker{ID: "p1", Kind: config.PCSCF})
		c.beginWith("n2", config.Worker{ID: "i1", Kind: config.ICSCF})
		c.beginWith("n3", config.Worker{ID: "s1", Kind: config.SCSCF})
		sleep(3 * time.Second)
		i1 := c.group("i1")
		c.mu.Lock()
		for _, h := range c.hubs { // as fronts say it each second
			for l := range h.peers {
				_ = l.Notify(rpc.Loads, rpc.Encode(rpc.LoadsMsg{Loads: map[uint32]float64{i1: 0}, Leader: true}))
			}
		}
		c.mu.Unlock()
		sleep(0)
		story(t, c)
	})
}

// talk is a call between phones of one P-CSCF.
type talk struct {
	c        *two
	caller   sipmsg.Flow
	answered *sipmsg.Message // the 200 as the caller has it
}

// call registers alice and bob, and lets bob answer her call.
func (c *two) call() talk {
	c.t.Helper()
	p, alice, bob := c.group("p1"), flowAt("n1", 1), flowAt("n1", 2)
	alice.Local, bob.Local = netip.MustParseAddrPort("192.0.2.101:5060"), netip.MustParseAddrPort("192.0.2.101:5060")
	if err := errors.Join(c.register("alice", p, alice), c.register("bob", p, bob)); err != nil {
		c.t.Fatal(err)
	}
	invite := bytes.Replace(request(alice, "INVITE", "call", "Contact: <sip:alice@"+alice.Remote.String()+">"), []byte("INVITE sip:ims.test"), []byte("INVITE sip:bob@ims.test"), 1)
	rings := find(c.send(p, alice, invite, 100*time.Millisecond), "INVITE", 0)
	if rings == nil {
		c.t.Fatal("the INVITE did not arrive")
	}
	ok := rings.Response(200, "", "b")
	for r := range rings.Values(sipmsg.RecordRoute) {
		ok.Add(sipmsg.RecordRoute, r)
	}
	ok.Add(sipmsg.Contact, "<sip:bob@"+bob.Remote.String()+">")
	answered := find(c.send(p, bob, ok.Bytes(), 100*time.Millisecond), "INVITE", 200)
	if answered == nil {
		c.t.Fatal("the caller hears no 200")
	}
	return talk{c, alice, answered}
}

// request is one of the caller inside the dialog.
func (k talk) request(method string) []byte {
	routes := slices.Collect(k.answered.Elements(sipmsg.RecordRoute))
	slices.Reverse(routes)
	to, _ := k.answered.Value(sipmsg.To)
	raw := request(k.caller, method, "call", "Route: "+strings.Join(routes, ", "))
	raw = bytes.Replace(raw, []byte("To: <sip:alice@ims.test>"), []byte("To: "+to), 1)
	raw = bytes.Replace(raw, []byte(method+" sip:ims.test"), []byte(method+" sip:bob@198.51.100.7:2"), 1)
	return bytes.Replace(raw, []byte("branch=z9hG4bKcall"), []byte("branch=z9hG4bK"+method), 1)
}

// firstHop is where the caller sends it.
func (k talk) firstHop() netip.AddrPort {
	routes := slices.Collect(k.answered.Elements(sipmsg.RecordRoute))
	a, _ := sipmsg.ParseNameAddr(routes[len(routes)-1])
	u, _ := sipmsg.ParseURI(a.URI)
	at, _ := u.HostPort()
	return at
}

// sends has the caller send a request to a port of a worker process, and returns
// what phones got by way of a front.
func (k talk) sends(to netip.AddrPort, raw []byte) []*sipmsg.Message {
	k.c.mu.Lock()
	k.c.wire = nil
	k.c.mu.Unlock()
	if !k.c.lan.deliver(k.caller.Remote, to, raw) {
		k.c.t.Errorf("nobody listens at %s", to)
	}
	sleep(time.Second)
	k.c.mu.Lock()
	defer k.c.mu.Unlock()
	return slices.Clone(k.c.wire)
}

func TestWorkersSendByTheMethodOfTheirKind(t *testing.T) {
	t.Run("one: nothing but by links", func(t *testing.T) {
		apart(t, state.MethodOne, func(t *testing.T, c *two) {
			k := c.call()
			if got := c.lan.took(); len(got) > 0 {
				t.Errorf("workers sent by themselves: %q", got)
			}
			if got := k.firstHop().Port(); got != 5060 {
				t.Errorf("the caller is shown the port %d", got)
			}
		})
	})
	t.Run("two: from ports of their own", func(t *testing.T) {
		apart(t, state.MethodTwo, func(t *testing.T, c *two) {
			k := c.call()
			want := []string{
				// To the entry of I-CSCFs, whose front brings back their answers.
				"5070 > 4060 REGISTER", "4070 > 6070 REGISTER", "6070 > 4070 401", "6070 > 4070 200",
				"5070 > 6070 INVITE", "6070 > 5070 100", "6070 > 4060 INVITE", "4070 > 6070 INVITE", "6070 > 4070 100",
				"6070 > 5070 INVITE", "5070 > 6070 100", "5070 > 6070 200", "6070 > 5070 200",
			}
			got := c.lan.took()
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("workers sent\n%q\nwant\n%q", got, want)
			}
			if find(k.sends(k.firstHop(), k.request("ACK")), "ACK", 0) == nil {
				t.Error("the ACK does not reach the callee")
			}
			bye := find(k.sends(k.firstHop(), k.request("BYE")), "BYE", 0)
			if bye == nil {
				t.Fatal("the BYE does not reach the callee")
			}
			c.lan.took()
			if got := c.send(c.group("p1"), flowAt("n1", 2), bye.Response(200, "", "").Bytes(), time.Second); len(got) > 0 {
				t.Errorf("the answer to the BYE goes through a front: %s", got[0].Bytes())
			}
			if got := c.lan.took(); !slices.Contains(got, "5070 > 1 200") {
				t.Errorf("the caller is not answered from where it sent its BYE: %q", got)
			}
		})
	})
}

// TestADialogKeepsItsAddress while the method changes, and when somebody else
// serves the group.
func TestADialogKeepsItsAddress(t *testing.T) {
	t.Run("the method changes", func(t *testing.T) {
		apart(t, state.MethodTwo, func(t *testing.T, c *two) {
			k := c.call()
			c.route(state.MethodOne)
			if find(k.sends(k.firstHop(), k.request("BYE")), "BYE", 0) == nil {
				t.Error("the BYE does not reach the callee")
			}
		})
	})
	t.Run("its worker process began anew, and the partner serves", func(t *testing.T) {
		pairBy(t, state.MethodTwo, func(t *testing.T, c *two) {
			k := c.call()
			c.cutOff("n1")
			c.takeOver("n1", state.Exit)
			c.procs["n1"].stop()
			c.begin("n1")
			c.synced()
			late := link.NewSeals(clusterID, c.state().Secret()).Append(nil, &link.SIP{To: c.group("p1"), From: c.group("s1"), Epoch: 1, Raw: k.request("INFO")})
			if got := k.sends(k.firstHop(), late); len(got) > 0 {
				t.Errorf("what the last server of a group sent goes on: %s", got[0].Bytes())
			}
			bye := find(k.sends(k.firstHop(), k.request("BYE")), "BYE", 0)
			if bye == nil {
				t.Fatal("the BYE does not reach the callee")
			}
			got := find(c.send(c.group("p1"), flowAt("n1", 2), bye.Response(200, "", "").Bytes(), time.Second), "BYE", 200)
			if got == nil {
				t.Error("the caller hears no answer to its BYE")
			}
		})
	})
	t.Run("its node is gone, and the address is at the partner's", func(t *testing.T) {
		pairBy(t, state.MethodTwo, func(t *testing.T, c *two) {
			k := c.call()
			c.cutOff("n1")
			c.procs["n1"].stop()
			c.takeOver("n1", state.Exit)
			if err := c.commit(state.Command{MoveAddress: &state.MoveAddress{Node: "n1", From: "n1", To: "n2"}}).Check(); err != nil {
				t.Fatal(err)
			}
			sleep(time.Second)
			if find(k.sends(k.firstHop(), k.request("BYE")), "BYE", 0) == nil {
				t.Error("the BYE does not reach the callee")
			}
		})
	})
}

// TestNobodyReachesAWorkerPastTheFront proves the check of what comes to the ports of
// workers: from phones only requests inside their own dialogs, from engines only what
// shows their seal.
func TestNobodyReachesAWorkerPastTheFront(t *testing.T) {
	apart(t, state.MethodTwo, func(t *testing.T, c *two) {
		k := c.call()
		bye, p, s := k.request("BYE"), netip.MustParseAddrPort("192.0.2.101:5070"), netip.MustParseAddrPort("192.0.2.103:6070")
		other := k
		other.caller.Remote = netip.MustParseAddrPort("198.51.100.66:5060")
		forged := link.NewSeals(clusterID, []byte("guessed")).Append(nil, &link.SIP{To: c.group("s1"), From: c.group("p1"), Epoch: 1, Raw: bye})
		for _, tt := range []struct {
			name string
			from talk
			to   netip.AddrPort
			raw  []byte
		}{
			{"a REGISTER", k, p, request(k.caller, "REGISTER", "x")},
			{"an INVITE that begins a dialog", k, p, bytes.Replace(k.request("INVITE"), []byte(";tag=b"), nil, 1)},
			{"an OPTIONS", k, p, request(k.caller, "OPTIONS", "x")},
			{"a response", k, p, k.answered.Bytes()},
			{"no SIP", k, p, []byte("hello")},
			{"a BYE without a token", k, p, bytes.Replace(bye, []byte("Route:"), []byte("X:"), 1)},
			{"a BYE to an S-CSCF", k, s, bye},
			{"a BYE with a forged seal", k, s, forged},
			{"a BYE with a forged seal to a P-CSCF", k, p, forged},
		} {
			c.lan.took()
			if got := tt.from.sends(tt.to, tt.raw); len(got) > 0 {
				t.Errorf("%s goes on as %s", tt.name, got[0].Bytes())
			}
			if got := c.lan.took(); len(got) > 0 {
				t.Errorf("%s is answered: %q", tt.name, got)
			}
		}
		if got := other.sends(p, other.request("BYE")); len(got) > 0 {
			t.Errorf("the BYE of somebody else goes on as %s", got[0].Bytes())
		}
		if got := c.lan.took(); !slices.Equal(got, []string{"5070 > 5060 407"}) {
			t.Errorf("the BYE of somebody else is answered %q, want 407", got)
		}
		if find(k.sends(p, bye), "BYE", 0) == nil {
			t.Error("after all that the caller's own BYE does not reach the callee")
		}
	})
}
