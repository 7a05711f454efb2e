package cscftest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// offerFor makes a REGISTER whose Contact is another, or with "" absent.
func (h *volte) offerFor(contact string, headers ...string) *sipmsg.Message {
	m := h.offer(headers...)
	if m.Remove(sipmsg.Contact); contact != "" {
		m.Add(sipmsg.Contact, contact)
	}
	return m
}

func TestSecurityAgreementWithFaults(t *testing.T) {
	runVoLTE(t, "a query and the removal of other contacts need no new set", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.exchange(h.offerFor(""), 200)
		h.exchange(h.offerFor("<sip:192.0.2.9:7001>", "Expires: 0"), 200)
		h.callsBob()()
		h.exchange(h.offerFor("*", "Expires: 0"), 200)
		h.exchange(h.offerFor(""), 401)
		c.Sleep(5 * time.Minute)
		h.setsLeft(0)
	})
	runVoLTE(t, "a reboot ends a replaced set too", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		h.authenticate()
		h.Flow = h.clear
		h.authenticate()
		c.Sleep(34 * time.Second)
		h.setsLeft(1)
	})
	runVoLTE(t, "a handset that has missed the 200 goes on from its old set", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		flow, verify := h.Flow, h.verify
		h.authenticate()
		h.Flow, h.verify = flow, verify
		h.authenticate()
		c.Sleep(34 * time.Second)
		h.setsLeft(2)
		h.callsBob()()
	})
	runVoLTE(t, "a refresh with the last nonce and no response is challenged", func(_ *testing.T, _ *ims, h *volte) {
		h.authenticate()
		h.dropResponse()
		flow, verify := h.Flow, h.verify
		h.accept(h.exchange(h.offer(), 401))
		h.Flow, h.verify = flow, verify
		h.dropResponse() // now the SIM rejects a challenge
		h.exchange(h.offer(), 403)
	})
	runVoLTE(t, "an emergency registration has a set of its own", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		flow, contact := h.Flow, h.Contact
		h.Contact = strings.Replace(contact, ">", ";sos>", 1)
		h.authenticate()
		h.exchange(h.offer("Expires: 600"), 200)
		h.Flow = flow
		h.exchange(h.offer("Expires: 600"), 401)
		h.Contact = contact
		c.Sleep(640 * time.Second)
		h.setsLeft(1)
		h.callsBob()()
	})
	runVoLTE(t, "each REGISTER comes twice, the last also at a successor", func(_ *testing.T, c *ims, h *volte) {
		first := h.offer()
		challenge := h.exchange(first.Clone(), 401)
		h.exchange(first, 401)
		second := h.accept(challenge)
		h.exchange(second.Clone(), 200)
		h.exchange(second.Clone(), 200)
		c.start(state.PCSCF, 0)
		c.start(state.SCSCF, 0)
		h.ServiceRoute = slices.Collect(h.exchange(second, 200).Elements(sipmsg.ServiceRoute))
		h.callsBob()()
	})
	runVoLTE(t, "its response is of no use a second time, in clear", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		other := c.NewPhone("a", "192.0.2.66:5060", h.IMPI, h.AOR)
		other.Send(other.RegisterRequest("Authorization: " + h.credentials))
		other.Expect(421, "REGISTER")
	})
	runVoLTE(t, "a trusted peer cannot vouch in the name of our P-CSCF", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		path, _ := h.exchange(h.offer(), 200).Value(sipmsg.Path) // also in each Record-Route
		h.forgetCredentials()
		peer := c.appServer(1)
		peer.AOR, peer.Contact = h.AOR, h.Contact
		peer.Send(peer.RegisterRequest("Expires: 0", "Path: "+path, "Authorization: "+h.credentials+`, integrity-protected="yes"`))
		peer.Expect(403, "REGISTER")
	})
}

func (h *volte) dropResponse() {
	before, rest, _ := strings.Cut(h.credentials, `response="`)
	_, after, _ := strings.Cut(rest, `"`)
	h.credentials = before + `response=""` + after
}

// leavesItsPCSCF drains the first P-CSCF, and refreshes the registration at the second.
func (h *volte) leavesItsPCSCF() {
	h.t.Helper()
	was, _ := h.c.State().Group(groups[state.PCSCF][0])
	h.c.Apply(state.Command{SetMode: &state.SetMode{Worker: was.Home, Mode: state.Drained}})
	h.Direct = func(m *sipmsg.Message) { h.c.at(groups[state.PCSCF][1]).Deliver(transaction.Peer{Flow: h.Flow}, m) }
	h.exchange(h.accept(h.exchange(h.offer(), 401)), 200)
	h.Direct = nil
	h.onlyOverItsSet()
}

func TestAHandsetLeavesADrainedPCSCF(t *testing.T) {
	runVoLTE(t, "in a call", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		hangUp := h.callsBob()
		c.Sleep(time.Second)
		h.leavesItsPCSCF()
		hangUp()
	})
	runVoLTE(t, "while its call rings", func(_ *testing.T, c *ims, h *volte) {
		h.authenticate()
		bob := c.bob()
		bob.Register()
		invite := h.Call("INVITE", "sip:bob@ims.test")
		got := bob.Expect(0, "INVITE")
		bob.Answer(got, 180)
		h.Expect(180, "INVITE")
		c.Sleep(time.Second)
		h.leavesItsPCSCF()
		c.Sleep(40 * time.Second)
		bob.Answer(got, 486)
		c.Sleep(700 * time.Millisecond)
		h.AckRefusal(invite, h.Expect(486, "INVITE"))
	})
}
