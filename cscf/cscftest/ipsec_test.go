package cscftest_test

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// installedSets is what the fronts have been given.
type installedSets struct{ sync.Map }

func (s *installedSets) update(u ipsec.Update) {
	if s.Store(u.Set.ID(), u); u.Until == 0 {
		s.Delete(u.Set.ID())
	}
}

func (s *installedSets) count() (n int) {
	for range s.Range {
		n++
	}
	return n
}

// volte is a phone that negotiates IPsec.
type volte struct {
	*Phone
	t   *testing.T
	c   *ims
	sim *aka.SIM

	clear                       sipmsg.Flow
	offers                      int
	client, verify, credentials string
}

func (c *ims) volte(t *testing.T, name, addr string) *volte {
	c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
	c.Apply(state.Command{Set: &state.Set{Name: ipsec.ModeSetting, Value: ipsec.On}})
	h := &volte{Phone: c.NewPhone("a", addr+":7001", name, "sip:"+name+"@ims.test"), t: t, c: c, sim: c.card(name)}
	h.clear = h.Flow
	h.forgetCredentials()
	return h
}

func (h *volte) forgetCredentials() {
	h.credentials = `Digest username="` + h.IMPI + `", realm="ims.test", uri="sip:ims.test", nonce="", response=""`
}

func (h *volte) secure(m *sipmsg.Message) *sipmsg.Message {
	m.Add(sipmsg.Require, "sec-agree")
	m.Add(sipmsg.ProxyRequire, "sec-agree")
	if m.Method() == "REGISTER" {
		m.Set(sipmsg.SecurityClient, h.client)
	}
	if h.Flow.Protected() {
		m.Set(sipmsg.SecurityVerify, h.verify)
	}
	return m
}

// offer makes a REGISTER with new SPIs and the last credentials.
func (h *volte) offer(headers ...string) *sipmsg.Message {
	h.offers++
	h.client = fmt.Sprintf("ipsec-3gpp;alg=hmac-sha-1-96;ealg=aes-cbc;spi-c=%d;spi-s=%d;port-c=%d;port-s=7001", 1000+h.offers, 2000+h.offers, 8000+h.offers)
	return h.secure(h.RegisterRequest(append([]string{"Authorization: " + h.credentials}, headers...)...))
}

func (h *volte) exchange(m *sipmsg.Message, status int) *sipmsg.Message {
	h.t.Helper()
	h.Send(m)
	return h.Expect(status, m.Method())
}

// accept moves to the set of a 401, and makes the second REGISTER.
func (h *volte) accept(challenge *sipmsg.Message) *sipmsg.Message {
	h.t.Helper()
	h.verify, _ = challenge.Value(sipmsg.SecurityServer)
	spi, _ := strconv.ParseUint(strings.TrimPrefix(regexp.MustCompile(`spi-c=\d+`).FindString(h.verify), "spi-c="), 10, 32)
	u, ok := h.c.sets.Load(ipsec.ID(spi))
	if !ok || strings.Contains(string(challenge.Bytes()), ` ck="`) { // a nonce may end in ck=
		h.t.Fatalf("no front has the set of this challenge, or it shows a key:\n%s", challenge.Bytes())
	}
	h.Flow = u.(ipsec.Update).Set.Flow("a")
	m := h.secure(answerBySIM(h.t, h.Phone, h.sim, challenge))
	h.credentials, _ = m.Value(sipmsg.Authorization)
	return m
}

func (h *volte) authenticate() {
	h.t.Helper()
	h.forgetCredentials()
	h.ServiceRoute = slices.Collect(h.exchange(h.accept(h.exchange(h.offer(), 401)), 200).Elements(sipmsg.ServiceRoute))
}

// onlyOverItsSet makes the handset deaf to everything but its current flow.
func (h *volte) onlyOverItsSet() {
	flow := h.Flow
	h.c.Lose(func(to transaction.Peer, _ *sipmsg.Message) bool {
		return to.Flow.Remote == flow.Remote && to.Flow != flow
	})
}

func (h *volte) diagnosed(want string) {
	h.t.Helper()
	if why := h.c.p[0].Refused(h.IMPI).Why + h.c.p[1].Refused(h.IMPI).Why; !strings.Contains(why, want) {
		h.t.Errorf("the operator is told %q, want %q", why, want)
	}
}

func (h *volte) setsLeft(want int) {
	h.t.Helper()
	if n := h.c.sets.count(); n != want {
		h.t.Errorf("the fronts have %d sets, want %d", n, want)
	}
}

// callsBob sets a call up, and returns a function by which Bob ends it.
func (h *volte) callsBob() (hangUp func()) {
	h.t.Helper()
	bob := h.c.bob()
	bob.Register()
	invite := h.secure(h.Request("INVITE", "sip:bob@ims.test"))
	h.Send(invite)
	got := bob.Expect(0, "INVITE")
	if text := string(got.Bytes()); strings.Contains(text, "sec-agree") || strings.Contains(text, "Security-") {
		h.t.Errorf("the agreement has left the first hop:\n%s", text)
	}
	answer := bob.Answer(got, 200)
	ack := h.InDialog("ACK", invite, h.Expect(200, "INVITE"))
	if route, _ := ack.TopRoute(); !strings.Contains(route.URI, "@127.0.0.1:6100;") || !strings.Contains(h.ServiceRoute[0], "@127.0.0.1:6100;") {
		h.t.Errorf("the routes %s and %s do not name the protected port", route.URI, h.ServiceRoute)
	}
	h.Send(ack)
	bob.Expect(0, "ACK")
	return func() {
		h.t.Helper()
		h.onlyOverItsSet()
		bob.Send(bob.InDialog("BYE", got, answer))
		h.c.Sleep(700 * time.Millisecond)
		bye := h.Expect(0, "BYE")
		if via, _ := bye.TopVia(); via.SentBy() != "127.0.0.1:6100" {
			h.t.Errorf("the Via names %s", via.SentBy())
		}
		h.Answer(bye, 200)
		bob.Expect(200, "BYE")
		h.Drain()
	}
}

func runVoLTE(t *testing.T, name string, test func(t *testing.T, c *ims, h *volte)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) { test(t, c, c.volte(t, "dave", "192.0.2.4")) })
}

func TestSecurityAgreement(t *testing.T) {
	runVoLTE(t, "a refresh and a de-registration are not challenged, and no set remains", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.callsBob()()
		for range 3 {
			h.exchange(h.offer("Expires: 600"), 200)
			c.Sleep(500 * time.Second)
			h.setsLeft(1)
		}
		h.exchange(h.offer("Expires: 0"), 200)
		h.setsLeft(1)
		h.exchange(h.Request("MESSAGE", "sip:bob@ims.test"), 403)
		c.Sleep(34 * time.Second)
		h.setsLeft(0)
	})
	runVoLTE(t, "a call outlasts a new authentication, and the old set goes once the new one is used", func(t *testing.T, c *ims, h *volte) {
		h.authenticate()
		hangUp := h.callsBob()
		h.authenticate()
		if !strings.Contains(h.verify, "port-c=5101;port-s=6100") {
			t.Errorf("the second set is %s", h.verify)
		}
		c.Sleep(time.Minute)
		h.setsLeft(2)
		hangUp()
		h.exchange(h.offer(), 200)
		c.Sleep(34 * time.Second)
		h.setsLeft(1)
	})
	runVoLTE(t, "after two days a refresh is challenged", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		for range 48 * 2 {
			h.exchange(h.offer("Expires: 3600"), 200)
			c.Sleep(30 * time.Minute)
		}
		h.exchange(h.accept(h.exchange(h.offer(), 401)), 200)
	})
	runVoLTE(t, "a successor has the set with its sequence numbers", func(t *testing.T, c *ims, h *volte) {
		h.authenticate()
		hangUp := h.callsBob()
		seen := ipsec.Sequence{Sent: 7, ReceivedS: 9}
		reportESP(t, c, ipsec.Report{ID: ipsec.IDOf(h.Flow), Sequence: seen})
		c.start(state.PCSCF, 0)
		installed, _ := c.sets.Load(ipsec.IDOf(h.Flow))
		want, got := installed.(ipsec.Update), ipsec.Update{}
		want.Sequence = seen
		if c.p[0].WithSet(want.Set.ID(), func(u ipsec.Update) { got = u }); got != want {
			t.Errorf("the successor has %v, want %v", got, want)
		}
		hangUp()
		h.exchange(h.offer(), 200)
	})
	runVoLTE(t, "a successor without the temporary set challenges again", func(_ *testing.T, c *ims, h *volte) {
		second := h.accept(h.exchange(h.offer(), 401))
		c.start(state.PCSCF, 0)
		h.exchange(h.accept(h.exchange(second, 401)), 200)
	})
	runVoLTE(t, "a SIM that is out of step resynchronises in clear", func(_ *testing.T, _ *ims, h *volte) {
		h.sim.SetSQN(aka.NewSQN(1<<42, 0))
		h.accept(h.exchange(h.offer(), 401))
		h.Flow = h.clear
		h.exchange(h.accept(h.exchange(h.offer(), 401)), 200)
	})
	runVoLTE(t, "a REGISTER in clear ends the set only when it has authenticated", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		protected := h.Flow
		h.Flow = h.clear
		h.exchange(h.offer("Expires: 0"), 401)
		h.exchange(h.RegisterRequest("Expires: 0", `Authorization: Digest username="dave", realm="ims.test", uri="sip:ims.test", nonce="", response="", integrity-protected="yes"`), 421)
		c.Sleep(5 * time.Minute)
		h.Flow = protected
		h.exchange(h.offer(), 200)
		h.Flow = h.clear
		h.authenticate()
		c.Sleep(34 * time.Second)
		h.setsLeft(1)
	})
	runVoLTE(t, "a retransmitted REGISTER makes no second set", func(_ *testing.T, c *ims, h *volte) {
		first := h.offer()
		challenge := h.exchange(first, 401)
		c.Sleep(2 * time.Second)
		h.exchange(first, 401)
		h.setsLeft(1)
		h.exchange(h.accept(challenge), 200)
	})
	runVoLTE(t, "a set ends with its registration", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		c.Sleep(634 * time.Second)
		h.setsLeft(0)
	})
}

func reportESP(t *testing.T, c *ims, r ipsec.Report) {
	t.Helper()
	payload, _ := cbor.Marshal([]ipsec.Report{r})
	if _, err := c.p[0].Queries().Respond(context.Background(), append([]byte("ipsec "), payload...)); err != nil {
		t.Fatal(err)
	}
	c.Settle()
}

func TestSecurityAgreementRefuses(t *testing.T) {
	replace := func(m *sipmsg.Message, h sipmsg.Header, old, with string) *sipmsg.Message {
		v, _ := m.Value(h)
		m.Set(h, strings.Replace(v, old, with, 1))
		return m
	}
	for _, tt := range []struct {
		name      string
		second    bool
		header    sipmsg.Header
		old, with string
		status    int
		told      string
	}{
		{"a NAT", false, sipmsg.ViaHeader, "192.0.2.4", "10.46.0.2", 403, "behind a NAT"},
		{"unknown algorithms", false, sipmsg.SecurityClient, "aes-cbc", "aes-gcm", 494, "no ipsec-3gpp"},
		{"a port out of range", false, sipmsg.SecurityClient, "7001", "70001", 400, `port-s="70001"`},
		{"a changed Security-Verify", true, sipmsg.SecurityVerify, "aes-cbc", "null", 494, "differs"},
		{"a changed Security-Client", true, sipmsg.SecurityClient, "sha-1", "md5", 494, "differs"},
		{"another IMPI", true, sipmsg.Authorization, `"dave"`, `"erin"`, 403, `registers as "erin"`},
	} {
		runVoLTE(t, tt.name, func(_ *testing.T, _ *ims, h *volte) {
			m := h.offer()
			if tt.second {
				m = h.accept(h.exchange(m, 401))
			}
			h.exchange(replace(m, tt.header, tt.old, tt.with), tt.status)
			h.diagnosed(tt.told)
		})
	}
	runVoLTE(t, "all while it is off", func(_ *testing.T, c *ims, h *volte) {
		c.Apply(state.Command{Set: &state.Set{Name: ipsec.ModeSetting, Value: ipsec.Off}})
		h.exchange(h.offer(), 420)
		h.diagnosed("ipsec.mode on")
	})
	runVoLTE(t, "silence after the 401, and then a wrong ICV", func(t *testing.T, c *ims, h *volte) {
		h.accept(h.exchange(h.offer(), 401))
		c.Sleep(5 * time.Second)
		h.diagnosed("401 sent, no ESP came")
		reportESP(t, c, ipsec.Report{ID: ipsec.IDOf(h.Flow), Dropped: ipsec.WrongICV})
		h.diagnosed("wrong ICV")
	})
	runVoLTE(t, "a SIM that rejects the MAC and names no algorithm", func(_ *testing.T, _ *ims, h *volte) {
		nonce := regexp.MustCompile(`nonce="[^"]+"`).Find(h.exchange(h.offer(), 401).Bytes())
		h.exchange(replace(h.offer(), sipmsg.Authorization, `nonce=""`, string(nonce)), 403)
	})
	runVoLTE(t, "the right response in clear, and a wrong one over the set", func(_ *testing.T, _ *ims, h *volte) {
		h.authenticate()
		h.forgetCredentials()
		h.exchange(replace(h.accept(h.exchange(h.offer(), 401)), sipmsg.Authorization, `cnonce="c"`, `cnonce="d"`), 401)
		h.exchange(h.Request("MESSAGE", "sip:bob@ims.test"), 403)
		h.Flow = h.clear
		second := h.accept(h.exchange(h.offer(), 401))
		h.Flow = h.clear
		h.exchange(second, 401)
	})
	runVoLTE(t, "another SIM at the same address and ports", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		erin := c.volte(h.t, "erin", "192.0.2.4")
		for range 9 {
			erin.Request("OPTIONS", "sip:ims.test") // for other branches than Dave's
		}
		erin.authenticate()
		erin.AOR = h.AOR
		erin.exchange(erin.Request("MESSAGE", "sip:bob@ims.test"), 403)
		erin.credentials = h.credentials
		erin.exchange(erin.offer("Expires: 0"), 401)
	})
	runVoLTE(t, "requests, responses and CANCEL in clear", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		bob := c.bob()
		bob.Register()
		invite := h.Call("INVITE", "sip:bob@ims.test")
		ringing := bob.Expect(0, "INVITE")
		bob.Answer(ringing, 180)
		h.Expect(180, "INVITE")
		bob.Call("MESSAGE", h.AOR)
		h.Flow = h.clear
		h.Answer(h.Expect(0, "MESSAGE"), 200)
		h.exchange(CancelOf(invite), 481)
		h.exchange(h.Request("MESSAGE", "sip:bob@ims.test"), 407)
		bob.Silent()
		bob.Answer(ringing, 486)
	})
	runVoLTE(t, "more than a few temporary sets of one source", func(_ *testing.T, c *ims, h *volte) {
		for range 30 {
			h.exchange(h.offer(), 401)
		}
		h.setsLeft(8)
		c.Sleep(241 * time.Second)
		h.setsLeft(0)
	})
	runVoLTE(t, "nobody learns who is a subscriber", func(t *testing.T, _ *ims, h *volte) {
		for _, h.IMPI = range []string{"nobody", "alice"} {
			h.AOR = "sip:" + h.IMPI + "@ims.test"
			h.forgetCredentials()
			if _, ok := h.exchange(h.offer(), 401).Value(sipmsg.SecurityServer); !ok {
				t.Error("the challenge has no Security-Server")
			}
		}
		h.diagnosed("no SIM keys")
	})
}

func TestASIMPhoneMixesTransports(t *testing.T) {
	for _, tt := range []struct {
		name, contact string
		registersTCP  bool
		from          string
		passes        bool
	}{
		{"TCP after a REGISTER by UDP", "192.0.2.4", false, "192.0.2.4:40000", true},
		{"UDP after a REGISTER by TCP", "192.0.2.4", true, "192.0.2.4:7001", true},
		{"not UDP from another port", "192.0.2.4", true, "192.0.2.4:7002", false},
		{"not from another address", "192.0.2.4", false, "192.0.2.5:7001", false},
		{"not behind a NAT", "10.0.0.4", false, "192.0.2.4:7001", false},
	} {
		runVoLTE(t, tt.name, func(t *testing.T, c *ims, h *volte) {
			c.setIPsec(ipsec.Off)
			if h.Contact = "<sip:" + tt.contact + ":7001>"; tt.registersTCP {
				h.Reconnect("192.0.2.4:40000")
			}
			h.exchange(answerBySIM(t, h.Phone, h.sim, h.exchange(h.RegisterRequest(), 401)), 200)
			c.start(state.PCSCF, 0)
			bob := c.bob()
			bob.Register()
			if h.Reconnect(tt.from); tt.registersTCP {
				h.Flow = h.clear
				h.Flow.Remote = netip.MustParseAddrPort(tt.from)
			}
			h.Call("MESSAGE", "sip:bob@ims.test")
			status := 407
			if tt.passes {
				status = bob.Answer(bob.Expect(0, "MESSAGE"), 200).Status()
			}
			h.Expect(status, "MESSAGE")
		})
	}
}
