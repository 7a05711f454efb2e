package cscftest_test

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

func (c *ims) setIPsec(mode string) {
	c.Apply(state.Command{Set: &state.Set{Name: ipsec.ModeSetting, Value: mode}})
}

// leavesIPsec moves the handset to a flow without a set.
func (h *volte) leavesIPsec(transport sipmsg.Transport) {
	if h.Flow = h.clear; transport.Reliable() {
		h.Reconnect("192.0.2.4:40000")
		h.Flow.Transport = transport
	}
}

func (h *volte) isUnregistered() {
	h.t.Helper()
	if h.c.p[0].Lookup(h.AOR) != nil || h.c.p[1].Lookup(h.AOR) != nil {
		h.t.Error("the handset is registered")
	}
}

func TestASIMMustUseIPsec(t *testing.T) {
	for _, mode := range []string{ipsec.On, ipsec.PreferNull} {
		runVoLTE(t, "a REGISTER without Security-Client is not challenged in mode "+mode, func(t *testing.T, c *ims, h *volte) {
			c.setIPsec(mode)
			wantText(t, h.exchange(h.RegisterRequest(), 421), "Require: sec-agree", "Security-Server: ipsec-3gpp", "!WWW-Authenticate:")
			h.diagnosed("without IPsec")
			h.exchange(h.RegisterRequest("Supported: sec-agree"), 494)
			h.Contact = strings.Replace(h.Contact, ">", ";sos>", 1)
			h.exchange(h.RegisterRequest(), 421)
		})
	}
	for _, transport := range []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP, sipmsg.WS, sipmsg.TLS} {
		runVoLTE(t, "a right response is refused over "+transport.String(), func(t *testing.T, c *ims, h *volte) {
			h.leavesIPsec(transport)
			c.setIPsec(ipsec.Off)
			m := answerBySIM(t, h.Phone, h.sim, h.exchange(h.RegisterRequest(), 401))
			c.setIPsec(ipsec.On)
			m.Push(sipmsg.Authorization, `Digest username="dave", realm="other.test", uri="sip:ims.test", nonce="", response=""`)
			h.exchange(m, 421)
		})
	}
	runVoLTE(t, "nor is it challenged over TLS", func(t *testing.T, _ *ims, h *volte) {
		h.leavesIPsec(sipmsg.TLS)
		wantText(t, h.exchange(h.RegisterRequest(), 421), "!WWW-Authenticate:")
	})
}

func TestANamedSIMMayRegisterWithoutIPsec(t *testing.T) {
	except := func(c *ims, sims string) {
		c.Apply(state.Command{Set: &state.Set{Name: ipsec.OptionalSetting, Value: sims}})
	}
	for _, sims := range []string{"dave", "001010000000001, dave@ims.test"} {
		runVoLTE(t, "it is called beside a handset with IPsec: "+sims, func(t *testing.T, c *ims, h *volte) {
			except(c, sims)
			h.exchange(answerBySIM(t, h.Phone, h.sim, h.exchange(h.RegisterRequest(), 401)), 200)
			erin := c.volte(t, "erin", "192.0.2.5")
			erin.exchange(erin.RegisterRequest(), 421)
			erin.diagnosed(ipsec.OptionalSetting)
			erin.authenticate()
			erin.Send(erin.secure(erin.Request("INVITE", h.AOR)))
			h.Answer(h.Expect(0, "INVITE"), 200)
			erin.Expect(200, "INVITE")
		})
	}
	runVoLTE(t, "it gets IPsec if it offers that", func(_ *testing.T, c *ims, h *volte) {
		except(c, "dave")
		h.authenticate()
		h.setsLeft(1)
	})
	runVoLTE(t, "its name excepts no other SIM", func(t *testing.T, c *ims, h *volte) {
		erin := c.volte(t, "erin", "192.0.2.5")
		except(c, "erin dave@other.test")
		h.exchange(h.RegisterRequest("Authorization: "+erin.credentials), 421)
		erin.exchange(erin.RegisterRequest("Authorization: "+erin.credentials, "Authorization: "+h.credentials), 421)
		h.exchange(h.RegisterRequest(), 421)
	})
	runVoLTE(t, "the exception ends with the setting", func(t *testing.T, c *ims, h *volte) {
		except(c, "dave")
		m := answerBySIM(t, h.Phone, h.sim, h.exchange(h.RegisterRequest(), 401))
		except(c, "")
		h.exchange(m, 421)
	})
}

func TestAResponseCountsOnlyOverTheSetOfItsChallenge(t *testing.T) {
	for _, tt := range []struct {
		name      string
		transport sipmsg.Transport
		offers    bool
		params    string
		status    int
	}{
		{"not in clear", sipmsg.UDP, false, "", 421},
		{"not with a Security-Client", sipmsg.UDP, true, "", 401},
		{"not as a resynchronisation", sipmsg.UDP, true, `, auts="x"`, 401},
		{"not over TLS", sipmsg.TLS, false, "", 421},
	} {
		runVoLTE(t, tt.name, func(_ *testing.T, _ *ims, h *volte) {
			second := h.accept(h.exchange(h.offer(), 401))
			protected := h.Flow
			h.leavesIPsec(tt.transport)
			copied := h.RegisterRequest("Authorization: " + h.credentials + tt.params)
			if tt.offers {
				copied.Set(sipmsg.SecurityClient, h.client)
			}
			h.exchange(copied, tt.status)
			h.isUnregistered()
			h.Flow = protected
			h.exchange(second, 200)
		})
	}
}

func TestOnlyTheHandsetAnswersItsCall(t *testing.T) {
	for name, flowOf := range map[string]func(*volte) sipmsg.Flow{
		"not its address in clear": func(h *volte) sipmsg.Flow { return h.clear },
		"not another address": func(h *volte) sipmsg.Flow {
			h.clear.Remote = netip.MustParseAddrPort("192.0.2.66:5060")
			return h.clear
		},
		"not another handset": func(h *volte) sipmsg.Flow {
			erin := h.c.volte(h.t, "erin", "192.0.2.5")
			erin.authenticate()
			return erin.Flow
		},
	} {
		runVoLTE(t, name, func(_ *testing.T, c *ims, h *volte) {
			h.authenticate()
			other, bob := transaction.Peer{Flow: flowOf(h)}, c.bob()
			deliver := func(m *sipmsg.Message) {
				c.at(groups[state.PCSCF][0]).Deliver(other, m)
				c.Settle()
				bob.Silent()
			}
			bob.Register()
			bob.Call("INVITE", h.AOR)
			got := h.Expect(0, "INVITE")
			h.Answer(got, 180)
			bob.Expect(180, "INVITE")
			forged := h.Response(got, 200)
			via, _ := forged.TopVia()
			forged.ReplaceTop(sipmsg.ViaHeader, regexp.MustCompile(`branch=[^;]+`).ReplaceAllString(via.String(), "${0}x")) // matches no transaction
			deliver(forged.Clone())
			forged.Remove(sipmsg.RecordRoute)
			deliver(forged)

			ok := h.Answer(got, 200)
			bob.Expect(200, "INVITE")
			c.start(state.PCSCF, 0)
			bob.Drain()
			deliver(ok.Clone())
			h.Send(ok)
			bob.Expect(200, "INVITE")
		})
	}
}

func TestASetOutlastsItsRegistrationInACall(t *testing.T) {
	runVoLTE(t, "the handset gets the BYE, also after a failover", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		hangUp := h.callsBob()
		h.exchange(h.offer("Expires: 0"), 200)
		c.Sleep(20 * time.Second)
		c.failOverAll()
		c.Sleep(5 * time.Minute)
		h.setsLeft(1)
		hangUp()
		c.Sleep(time.Minute)
		h.setsLeft(0)
	})
	runVoLTE(t, "a called handset hangs up, and can do nothing else", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		bob := c.bob()
		bob.Register()
		invite := bob.Call("INVITE", h.AOR)
		got := h.Expect(0, "INVITE")
		ok := h.Answer(got, 200)
		bob.Send(bob.InDialog("ACK", invite, bob.Expect(200, "INVITE")))
		h.Expect(0, "ACK")
		c.Sleep(15 * time.Minute)
		h.setsLeft(1)
		h.exchange(h.Request("MESSAGE", bob.AOR), 403)
		h.Send(h.InDialog("BYE", got, ok))
		bob.Answer(bob.Expect(0, "BYE"), 200)
		h.Expect(200, "BYE")
		c.Sleep(time.Minute)
		h.setsLeft(0)
	})
}
