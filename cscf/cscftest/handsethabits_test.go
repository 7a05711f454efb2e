package cscftest_test

import (
	"testing"

	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

func TestAHandsetSendsKeepAlivesOnlyBehindANAT(t *testing.T) {
	wantInterval := func(h *volte, register *sipmsg.Message, sentBy string, want bool) {
		h.t.Helper()
		register.Set(sipmsg.ViaHeader, "SIP/2.0/UDP "+sentBy+";rport;keep;branch=z9hG4bKkeep")
		via, _ := h.exchange(register, 200).TopVia()
		if seconds, _ := via.Params.Value("keep"); (seconds != "") != want {
			h.t.Errorf("the Via is %v", via)
		}
	}
	runVoLTE(t, "not over IPsec", func(_ *testing.T, _ *ims, h *volte) {
		wantInterval(h, h.accept(h.exchange(h.offer(), 401)), "192.0.2.4:7001", false)
	})
	for sentBy, nat := range map[string]bool{"192.0.2.4:7001": false, "10.45.0.2:7001": true} {
		runVoLTE(t, "in clear from "+sentBy, func(t *testing.T, c *ims, h *volte) {
			c.setIPsec(ipsec.Off)
			wantInterval(h, answerBySIM(t, h.Phone, h.sim, h.exchange(h.RegisterRequest(), 401)), sentBy, nat)
		})
	}
}

func TestAHandsetMayWriteItsOwnNumberAsTheDomain(t *testing.T) {
	for _, uri := range []string{"sip:4930777;phone-context=4915112345678@4915112345678;user=phone", "sip:+4930777@4915112345678;user=phone"} {
		runVoLTE(t, uri, func(_ *testing.T, c *ims, h *volte) {
			c.Subscriber("erin", erinsURI, "tel:4930777")
			erin := c.NewPhone("a", "192.0.2.5:5060", "erin", erinsURI)
			erin.Register()
			h.authenticate()
			h.Send(h.secure(h.Request("INVITE", uri)))
			erin.Answer(erin.Expect(0, "INVITE"), 180)
			h.Expect(180, "INVITE")
		})
	}
}
